import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isAlive } from './process-usage.ts';
import { Subprocess } from './subprocess.ts';
import { eventually } from './until.ts';

const IDLE = 'setInterval(() => {}, 1000)';
const node = (script, options) => new Subprocess('a').spawn(process.execPath, ['-e', script], options);

test('waiting for a process that exits fails with its output, and the next run starts without that output', async () => {
  const server = node('console.error("no disk"); process.exitCode = 3');
  await assert.rejects(server.ready(), /a ended with code 3 before it served: no disk/);
  await assert.rejects(server.line(/serves/), /has ended.*no disk/s);
  server.spawn(process.execPath, ['-e', 'process.stdout.write("serves")']);
  assert.equal(await server.line(/serves/), 'serves');
  assert.equal(server.complaints, '');
});

test('a process that ignores a signal is killed after the grace period', async () => {
  await using server = node(`process.on('SIGTERM', () => {}); console.log('up'); ${IDLE}`);
  await server.line(/up/);
  await server.end('SIGTERM', 10);
  assert.equal(server.child.signalCode, 'SIGKILL');
});

test('killing a detached process kills its children', async () => {
  await using shell = new Subprocess('sh').spawn('sh', ['-c', 'sleep 600 & echo $!; wait'], { detached: true });
  const pid = Number(await shell.line(/\d/));
  assert(isAlive(pid));
  await shell.kill();
  await eventually(() => !isAlive(pid));
});

test('a process is killed when its parent exits', async () => {
  const parent = node(`
    import { Subprocess } from '${import.meta.resolve('./subprocess.ts')}';
    console.log('%s', new Subprocess('b').spawn('sleep', ['600']).pid);
    process.exit();`);
  const pid = Number(await parent.line(/^\d+$/));
  await eventually(() => !isAlive(pid));
});

test('a pause resolves only once every thread has stopped', { skip: process.platform !== 'linux' }, async () => {
  const spin = `new (require('node:worker_threads').Worker)('for (;;);', { eval: true })`;
  await using server = node(`${spin}; ${spin}.on('online', () => console.log('up'))`);
  await server.line(/up/);
  const threads = `/proc/${server.pid}/task`;
  for (let round = 0; round < 20; round += 1) {
    await server.pause();
    for (const thread of readdirSync(threads))
      assert.match(readFileSync(`${threads}/${thread}/status`, 'utf8'), /^State:\s+T/m);
    server.resume();
  }
  await server.kill();
  await server.pause();
});
