/** A server whose output nobody reads goes on serving, and stops on request. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { skipWithoutPosix } from '../tools.ts';
import { freePorts } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { MAIN } from '../support/paths.ts';

function openFullPipe(path: string): number {
  execFileSync('mkfifo', [path]);
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  assert.throws(() => {
    for (;;) writeSync(pipe, Buffer.alloc(4_096));
  }, /EAGAIN/);
  return pipe;
}

const COMMANDS = {
  serve: (data, port) => ['--data', data, '--client', `127.0.0.1:${port}`],
  up: (data, port) => ['--data', data, '--nodes', '1', '--client-port', `${port}`],
  etcd: (data, port, peerPort) => [
    ...['--data-dir', data, '--log-outputs', 'stdout,stderr', '--listen-peer-urls', `http://127.0.0.1:${peerPort}`],
    ...['--listen-client-urls', `http://127.0.0.1:${port}`, '--advertise-client-urls', `http://127.0.0.1:${port}`],
    ...['--initial-advertise-peer-urls', `http://127.0.0.1:${peerPort}`],
  ],
};

for (const [command, flags] of Object.entries(COMMANDS)) {
  test(`${command} serves and stops while its output is a full pipe`, {
    skip: skipWithoutPosix(),
  }, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'coterie-pipe-'));
    const pipe = openFullPipe(join(directory, 'pipe'));
    const [port, peerPort] = await freePorts(2);
    const server = spawn(process.execPath, [MAIN, command, ...flags(join(directory, 'data'), port, peerPort)], {
      stdio: ['ignore', pipe, pipe],
    });
    const exited = once(server, 'exit');
    t.after(async () => {
      server.kill('SIGKILL');
      await exited;
      closeSync(pipe);
      rmSync(directory, { recursive: true, maxRetries: 10 });
    });
    await using store = connect(`127.0.0.1:${port}`);
    await until(
      () => store.put('k', 'v').catch(() => undefined),
      () => 'the server to serve',
    );
    server.kill('SIGTERM');
    assert.deepEqual(await exited, [0, null]);
  });
}
