// Needs its own process: `project.ts` makes one project for each process.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { node } from './project.ts';

for (const [name, sentence] of Object.entries({
  crashes: 'a state machine of version 0.1 is replicated through crashes and a paged snapshot',
  messages: 'a replica has the messages and outputs of version 0.1',
  helpers: 'Sessions, ChosenValues and changed take the arguments of version 0.1',
  checker: 'a replica of version 0.1 runs in the checker',
  host: 'a replica of version 0.1 runs on a host, and restarts',
  staging: 'every storage has the staging area of version 0.1',
})) {
  test(sentence, async () => {
    const result = await node(join(import.meta.dirname, 'multi-paxos-program.ts'), name);
    assert.deepEqual(result, { code: 0, output: 'passed\n' });
  });
}
