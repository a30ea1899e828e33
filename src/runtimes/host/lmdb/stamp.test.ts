// Needs its own process: the tests replace `statSync`.
import assert from 'node:assert/strict';
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { pretendTimesOfDeno } from '../file-status.fixture.ts';
import { CLEAN_CLOSE, consumeStamp, writeStamp } from './stamp.ts';

test("with Deno's timestamps, an integrity stamp is valid only if written in a later clock tick than the file", (t) => {
  pretendTimesOfDeno(t);
  const directory = temporaryDirectory(t);
  const file = join(directory, 'data.mdb');
  writeFileSync(file, 'pages');
  assert.ok(writeStamp(directory, CLEAN_CLOSE, file));
  assert.equal(consumeStamp(directory, CLEAN_CLOSE, file), true);

  assert.ok(writeStamp(directory, CLEAN_CLOSE, file));
  const written = new Date(Number(statSync(file, { bigint: true }).mtimeMs));
  utimesSync(join(directory, CLEAN_CLOSE.name), written, written);
  assert.equal(consumeStamp(directory, CLEAN_CLOSE, file), false);
});
