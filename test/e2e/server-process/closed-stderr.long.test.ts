import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { Subprocess } from '../../support/subprocess.ts';

test('a server keeps running when its stderr is closed, and shuts down cleanly', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-stderr-'));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const server = new Subprocess('the server').spawn(process.execPath, [
    MAIN,
    'serve',
    '--json',
    '--data',
    directory,
    '--client',
    address,
  ]);
  t.after(async () => {
    await server.kill();
    await rm(directory, { recursive: true, force: true });
  });
  await server.line(/./);
  await once(server.child.stderr.destroy(), 'close');
  assert.equal(await server.stop(), 0);
});
