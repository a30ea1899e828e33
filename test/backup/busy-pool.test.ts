import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../support/ports.ts';
import { BucketGateway } from '../support/servers/bucket-gateway.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithoutPosix } from '../support/tools.ts';

for (const [kind, destination] of [
  ['plain', 'bucket'],
  ['plain', 'directory'],
  ['shared', 'directory'],
  ['cluster', 'bucket'],
]) {
  const title = `uploads of a ${kind} store to a ${destination} go on while the thread pool is blocked`;
  test(title, { skip: skipWithoutPosix() }, async (t) => {
    const root = temporaryDirectory(t);
    const fifo = join(root, 'fifo');
    execFileSync('mkfifo', [fifo]);
    await using gateway = await BucketGateway.start();
    // The gateway closes each connection, so each request has to resolve this name.
    const endpoint = gateway.endpoint.replace('127.0.0.1', 'localhost');
    const bucket = { to: 's3://shop', endpoint, accessKeyId: 'id', secretAccessKey: 'secret' };
    const options = {
      backup: { ...(destination === 'bucket' ? bucket : { to: join(root, 'backup') }), intervalMs: 20 },
      shared: kind === 'shared',
      ...(kind === 'cluster' && { name: 'a', cluster: { a: `127.0.0.1:${await freePorts(1)}` } }),
    };
    await using program = new Subprocess('the program');
    const words = [
      join(import.meta.dirname, 'busy-pool.fixture.ts'),
      join(root, 'data'),
      JSON.stringify(options),
      fifo,
    ];
    program.spawn(process.execPath, words, { env: { ...process.env, UV_THREADPOOL_SIZE: '4' } });
    await program.line(/^uploaded/);
    assert.equal(program.stdout, 'uploaded\n');
    await program.kill();
  });
}
