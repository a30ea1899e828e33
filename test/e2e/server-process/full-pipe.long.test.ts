/** A server whose output is not read keeps serving, and stops on request. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { everyNth } from '../../support/seeds.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { skipWithoutPosix } from '../../support/tools.ts';
import { until } from '../../support/until.ts';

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

for (const [command, flags] of everyNth(2, Object.entries(COMMANDS))) {
  test(`${command} serves and stops while its output is a full pipe`, {
    skip: skipWithoutPosix(),
  }, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'coterie-pipe-'));
    const pipe = openFullPipe(join(directory, 'pipe'));
    const [port, peerPort] = await freePorts(2);
    const server = new Subprocess('the server').spawn(
      process.execPath,
      [MAIN, command, ...flags(join(directory, 'data'), port, peerPort)],
      {
        stdio: ['ignore', pipe, pipe],
      },
    );
    t.after(async () => {
      await server.kill();
      closeSync(pipe);
      rmSync(directory, { recursive: true, maxRetries: 10 });
    });
    await using store = connect(`127.0.0.1:${port}`);
    await until(
      () => store.put('k', 'v').catch(() => undefined),
      () => 'the server to serve',
    );
    assert.equal(await server.stop(), 0);
  });
}
