import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { stateOf } from '../../backup/file/restore-source.ts';
import { restore } from '../../backup/restore/restore-directory.ts';

/** Returns the directory of an empty store of one member, which has no retention setting, like a store of 0.10. */
export async function directoryWithoutRetention(t: TestContext): Promise<string> {
  const directory = temporaryDirectory(t);
  await restore(stateOf({ id: 'empty', async *records() {} }), {
    members: new Map([['a', null]]),
    directories: new Map([['a', directory]]),
    revision: 1,
  });
  return directory;
}

/** Backdates a stopped member's retention samples, to simulate `byMs` of extra downtime. */
export function ageSamples(directory: string, byMs: number): void {
  const file = join(directory, 'retention.json');
  const saved: { samples: { at: number }[] } = JSON.parse(readFileSync(file, 'utf8'));
  for (const sample of saved.samples) sample.at -= byMs;
  writeFileSync(file, JSON.stringify(saved));
}
