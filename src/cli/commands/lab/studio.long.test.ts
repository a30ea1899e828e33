import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { scenarioFile } from '../../modules/catalogue.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const directory = temporaryDirectory();
const studio = (file) => runRecorded(['studio', file], { interrupted: async () => {} });

test("a trace opens although it has a scenario's extension", async () => {
  const file = join(directory, 'run.jsonc');
  await runRecorded(['sim', 'bully', '--seed', '1', '--trace', file]);
  const { code, stdout, stderr } = await studio(file);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /#run=run\.trace/);
});

test("a user's scenario needs a seed", async () => {
  const file = join(directory, 'mine.jsonc');
  copyFileSync(scenarioFile('shards'), file);
  const { code, stderr } = await studio(file);
  assert.equal(code, 2);
  assert.match(stderr, /is a scenario of the simulator.* --seed 1/);
});
