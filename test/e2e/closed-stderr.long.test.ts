import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../support/ports.ts';
import { MAIN } from '../support/paths.ts';

test('a server survives log lines that nobody reads, and shuts down cleanly', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-stderr-'));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const server = spawn(process.execPath, [MAIN, 'serve', '--json', '--data', directory, '--client', address]);
  const exited = once(server, 'exit');
  t.after(async () => {
    server.kill('SIGKILL');
    await exited;
    await rm(directory, { recursive: true, force: true });
  });
  await Promise.race([once(server.stdout, 'data'), exited.then(() => assert.fail('the server did not start'))]);
  await once(server.stderr.destroy(), 'close');
  server.kill('SIGTERM');
  assert.deepEqual(await exited, [0, null]);
});
