import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { taskkill } from './taskkill.ts';

test('a child process is terminated even without a working taskkill', async (t) => {
  const child = spawn(process.execPath, ['-e', 'setTimeout(() => {}, 60_000)']);
  t.after(() => child.kill());
  taskkill(child);
  const [code] = await once(child, 'exit');
  assert.notEqual(code, 0);
});
