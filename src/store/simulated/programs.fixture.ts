import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { firstDifference } from './report/difference.ts';
import { runReplaced, simulate } from './simulate.ts';
import type { SimulatedCluster } from './types.ts';

export const CALM = { seed: 1, members: 0, faults: [] } as const;

/** Like `simulate`, but also repeats the seeds that pass. State that outlives a run makes the two runs differ. */
export const simulateTwice: typeof simulate = async (options, test) => {
  const { seed: first = 1, seeds = options.seed === undefined ? 50 : 1 } = options;
  for (let seed = first; ; seed += 1) {
    const { record, result } = await runReplaced({ ...options, seed }, test, null);
    if (record.failure !== null) {
      await simulate({ ...options, seed, seeds: 1 }, test);
      assert.fail(`seed ${seed} failed only in its first run: ${record.failure.summary}`);
    }
    const again = await runReplaced({ ...options, seed }, test, { faults: undefined });
    assert.deepEqual(firstDifference(record, again.record), null);
    if (seed === first + seeds - 1) return result;
  }
};

/** Creates a project that can import `coterie`, until the tests end. `file` writes a file and returns its path. */
export function temporaryProject() {
  const directory = realpathSync(temporaryDirectory());

  let count = 0;
  const file = (source: string, name = `${++count}.mjs`): string => {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, source);
    return path;
  };
  file('{ "exports": { ".": "./coterie.mjs", "./testing": "./testing.mjs" } }', 'node_modules/coterie/package.json');
  for (const name of ['coterie', 'testing'])
    file(
      `export * from '${new URL(`../../exports/${name}.ts`, import.meta.url)}';`,
      `node_modules/coterie/${name}.mjs`,
    );
  return { directory, file, trace: join(directory, 'failure.trace') };
}

export function texts({ output }: SimulatedCluster, machine: string): string[] {
  return output(machine).map(({ text }) => text);
}
