import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** For the history of a closed store, has the effect of waiting. */
export function ageSamples(directory: string, hours: number): void {
  const file = join(directory, 'retention.json');
  const saved: { samples: { at: number }[] } = JSON.parse(readFileSync(file, 'utf8'));
  for (const sample of saved.samples) sample.at -= hours * 3_600_000;
  writeFileSync(file, JSON.stringify(saved));
}
