// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { EventEmitter } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { connect } from '../../exports/coterie.ts';
import { type SimulatedCluster, simulate } from '../../exports/testing.ts';

const CALM = { seed: 1, members: 0, faults: [] } as const;
const CLIENT = JSON.stringify(new URL('../../exports/coterie.ts', import.meta.url).href);
const directory = temporaryDirectory();
const trace = join(directory, 'failure.trace');
let fileCount = 0;

function file(source: string, extension = 'mjs'): string {
  fileCount += 1;
  const path = join(directory, `${fileCount}.${extension}`);
  writeFileSync(path, source);
  return path;
}

function texts({ output }: SimulatedCluster, machine: string): string[] {
  return output(machine).map(({ text }) => text);
}

describe('a program that starts from a file', () => {
  it('a program has its own environment, arguments, host name and output', async () => {
    const path = file(`
      import imported, { env } from 'node:process';
      import { hostname } from 'node:os';
      process.env.COUNT = 1;
      console.log(JSON.stringify([env, process.argv.slice(2), hostname(), imported === process]));
      setTimeout(() => { process.stderr.write('one '); process.stderr.write('line\\nrest'); }, 1500);
    `);
    await simulate(CALM, async ({ start, output }) => {
      const program = await start('web', path, { env: { PORT: 80, UNSET: undefined }, args: ['--x'] });
      await program.exited;
      assert.deepEqual(
        output('web').map(({ atMs, stream, text }) => [Math.round(atMs), stream, text]),
        [
          [0, 'stdout', '[{"PORT":"80","COUNT":"1"},["--x"],"web",true]'],
          [1500, 'stderr', 'one line'],
          [1500, 'stderr', 'rest'],
        ],
      );
    });
    assert.equal(process.env.COUNT, undefined);
  });

  it('a program loses its timers and memory in a crash, and is restarted', async () => {
    const path = file('let count = 0; setInterval(() => console.log(++count), 1000);');
    const faults = [{ type: 'crash', atMs: 2_500, forMs: 5_000, nodes: ['web'] }] as const;
    await simulate({ ...CALM, faults }, async (cluster) => {
      await cluster.start('web', path);
      await sleep(9_000);
      assert.deepEqual(texts(cluster, 'web'), ['1', '2', '1']);
    });
  });

  for (const [how, source, exitCode] of [
    ['a throw while it loads', 'throw new Error("boom")', 1],
    ['a throw in a timer', 'setTimeout(() => { throw new Error("boom") }, 5)', 1],
    ['a throw in nextTick', 'process.nextTick(() => { throw new Error("boom") })', 1],
    ['a throw in a microtask', 'queueMicrotask(() => { throw new Error("boom") })', 1],
    ['an unhandled rejection', 'setTimeout(async () => { await null; throw new Error("boom") }, 5)', 1],
    ['process.exit', 'try { process.exit(3) } finally { console.log("late") }', 3],
    ['process.exitCode', 'process.exitCode = 4', 4],
    ['an await that never settles', 'await new Promise(() => {})', 13],
  ] as const) {
    it(`${how} ends only the program, and fails the run unless the test handles it`, async () => {
      const path = file(source);
      const message = exitCode === 1 ? /"web" ended with an uncaught error: Error: boom/ : /"web" exited with code/;
      await simulate(CALM, async (cluster) => {
        await assert.rejects((await cluster.start('web', path)).exited, { exitCode, message });
        assert.deepEqual(texts(cluster, 'web'), []);
      });
      let hasFinished = false;
      const ignoring = simulate({ ...CALM, trace }, async ({ start }) => {
        await start('web', path);
        await sleep(100);
        hasFinished = true;
      });
      await assert.rejects(ignoring, { code: 'simulationFailed', message });
      assert.ok(hasFinished);
      assert.equal(process.exitCode, undefined);
    });
  }

  it('a program cannot catch its own process.exit(), which would keep a loop running', async () => {
    const source = 'for (let left = 3; left > 0; left -= 1) try { process.exit(0) } catch {counts.caught += 1}';
    const counts = { caught: 0 };
    Reflect.set(globalThis, 'counts', counts);
    await simulate(CALM, async ({ start }) => {
      for (const extension of ['mjs', 'cjs']) await (await start(extension, file(source, extension))).exited;
    }).finally(() => Reflect.deleteProperty(globalThis, 'counts'));
    assert.equal(counts.caught, 0);
  });

  it('a program can handle its uncaught errors and its exit event', async () => {
    const path = file(`
      process.on('uncaughtException', (error) => console.log('caught', error.message));
      process.on('unhandledRejection', (error) => console.log('rejected', error.message));
      process.once('beforeExit', () => setTimeout(() => console.log('more work'), 5));
      process.on('exit', (code) => console.log('exit', code));
      setTimeout(() => { throw new Error('a') }, 1);
      setTimeout(() => Promise.reject(new Error('b')), 2);
      setInterval(() => {}, 1).unref();
    `);
    await simulate(CALM, async (cluster) => {
      await (await cluster.start('web', path)).exited;
      assert.deepEqual(texts(cluster, 'web'), ['caught a', 'rejected b', 'more work', 'exit 0']);
    });
  });

  it('a program receives signals, and is restarted only with the option restart', async () => {
    const graceful = file(`
      const timer = setInterval(() => {}, 1000);
      process.on('SIGTERM', () => { console.log('closing'); clearInterval(timer); });
      console.log('up');
    `);
    await simulate(CALM, async (cluster) => {
      const [once, again] = [
        await cluster.start('once', graceful),
        await cluster.start('again', graceful, { restart: true }),
      ];
      once.kill('SIGKILL');
      again.kill();
      await Promise.all([once.exited, again.exited]);
      cluster.simulation.crash('once');
      cluster.simulation.restart('once');
      await sleep(2_000);
      assert.deepEqual([texts(cluster, 'once'), texts(cluster, 'again')], [['up'], ['up', 'closing', 'up']]);
    });
  });

  it('a program counts as started even if it exits at once after every restart', async () => {
    await simulate({ ...CALM, trace, withinMs: 9_000 }, async (cluster) => {
      await cluster.start('job', file('console.log("ran")'), { restart: true });
      await sleep(1_500);
      assert.deepEqual(texts(cluster, 'job'), ['ran', 'ran']);
    });
  });

  it('a paused program handles a signal only after the pause', async () => {
    const path = file(`setInterval(() => {}, 1000); process.on('SIGTERM', () => process.exit());`);
    await simulate({ ...CALM, trace }, async ({ start, simulation }) => {
      const { kill, exited } = await start('web', path);
      simulation.pause('web', 5_000);
      kill('SIGWINCH');
      kill();
      await exited;
      assert.equal(Math.round(simulation.nowMs), 5_000);
    });
  });

  it("a program's env file and Node settings do not leak into the test's process", async () => {
    const variables = JSON.stringify(file('GIVEN=file\nONLY_IN_FILE=file'));
    const path = file(`
      import { EventEmitter } from 'node:events';
      process.loadEnvFile(${variables});
      console.log(process.env.GIVEN, process.env.ONLY_IN_FILE);
      Error.stackTraceLimit = EventEmitter.defaultMaxListeners = 77;
      process.umask(0o123);
    `);
    const settings = () => [
      process.env.ONLY_IN_FILE,
      Error.stackTraceLimit,
      EventEmitter.defaultMaxListeners,
      process.umask(),
    ];
    const before = settings();
    await simulate({ ...CALM, trace }, async (cluster) => {
      await cluster.start('web', path, { env: { GIVEN: 'test' } });
      assert.deepEqual(texts(cluster, 'web'), ['test file']);
    });
    assert.deepEqual(settings(), before);
    const captures = file('process.setUncaughtExceptionCaptureCallback(() => {})');
    await assert.rejects(
      simulate({ ...CALM, trace }, ({ start }) => start('web', captures)),
      /CaptureCallback/,
    );
  });

  it('a program connects to the store, and its lock is released when it exits', async () => {
    const path = file(`
      import { connect } from ${CLIENT};
      const store = connect(process.env.ENDPOINTS.split(',')[1]);
      await store.lock('only', { ttlSeconds: 2 });
      await store.put('key', 'value');
    `);
    await simulate({ seed: 1, faults: [] }, async ({ start, store, endpoints }) => {
      await (await start('web', path, { env: { ENDPOINTS: endpoints } })).exited;
      await using _ = await store.lock('only');
      assert.equal((await store.get('key'))?.valueText, 'value');
    });
  });

  it('start() waits until the program listens on its port', async () => {
    const path = file(`
      import { createServer } from 'node:http';
      setTimeout(() => createServer((_, response) => response.end('hello')).listen(80), 3000);
    `);
    const faults = [{ type: 'crash', atMs: 4_000, forMs: 1_000, nodes: ['web'] }] as const;
    await simulate({ ...CALM, faults }, async ({ start, healed }) => {
      await start('web', path, { port: 80 });
      assert.equal(await (await fetch('http://web')).text(), 'hello');
      await healed();
      assert.equal(await (await fetch('http://web')).text(), 'hello');
    });
    const wrongPort = simulate({ ...CALM, trace, withinMs: 9_000 }, ({ start }) => start('web', path, { port: 81 }));
    await assert.rejects(wrongPort, /"web" does not listen on port 81, but on 80;/);
  });
});

describe('a machine that starts from a function', () => {
  it("a machine's Date agrees with its store client's clock, and differs from other machines'", async () => {
    const offsets = new Set<number>();
    await simulate({ seeds: 12, members: 0, faultKinds: ['clocks'] }, async ({ run }) => {
      const read = async ({ clock }) => {
        await sleep(1_234);
        assert.equal(Date.now(), clock.date().getTime());
        return Date.now();
      };
      const [first, second] = await Promise.all([run('first', read), run('second', read)]);
      offsets.add(first - second);
    });
    assert.ok(offsets.size > 2, [...offsets].join());
  });

  it('run() rejects on a throw, an uncaught error or an exit', async () => {
    const error = new Error('boom');
    await simulate(CALM, async ({ run }) => {
      await assert.rejects(
        run('throws', () => Promise.reject(error)),
        (thrown) => thrown === error,
      );
      await assert.rejects(
        run('rejects', () => new Promise(() => void Promise.reject(error))),
        { cause: error },
      );
      await assert.rejects(
        run('exits', async () => process.exit(2)),
        { exitCode: 2 },
      );
    });
    const late = simulate({ ...CALM, trace }, async ({ run }) => {
      await run('late', async () => void setTimeout(() => assert.fail('too late'), 10));
      await sleep(100);
    });
    await assert.rejects(late, /"late" ended with an uncaught error: .*too late/);
  });

  it('an error thrown after a restart, too late to reject run(), is printed', async () => {
    await simulate(CALM, async (cluster) => {
      const { run, simulation } = cluster;
      await run('web', async () => assert.ok(simulation.life('web') === 1, 'boom'));
      simulation.crash('web');
      simulation.restart('web');
      await sleep(1);
      assert.match(texts(cluster, 'web').join(), /threw after a restart: .*boom/);
    });
  });

  it("connecting to a wrong address prints the members' real endpoints", async () => {
    await simulate({ seed: 1, faults: [] }, async ({ run, endpoints, output }) => {
      await run('right', () => connect(endpoints).put('key', 'value'));
      const wrong = run('wrong', () => connect('store:2379', { timeoutMs: 500 }).get('key'));
      await assert.rejects(wrong, { code: 'unavailable' });
      assert.match(output('wrong')[0]?.text ?? '', /the endpoints are: a:2379,b:2379,c:2379/);
    });
  });

  it("a function's uncaught errors go to the test's listener, but not to a removed one", async () => {
    const stray = async () => {
      void Promise.reject(new Error('boom'));
      await sleep(1);
    };
    await simulate({ ...CALM, trace }, async ({ run }) => {
      process.once('unhandledRejection', () => {});
      await run('handled', stray);
      await assert.rejects(run('second', stray), /boom/);
      const removes = run('removes', () => {
        process.on('unhandledRejection', stray).off('unhandledRejection', stray);
        return stray();
      });
      await assert.rejects(removes, /boom/);
    });
  });

  it('a function handles its own signals, in virtual time', async () => {
    await simulate({ ...CALM, trace }, async ({ run }) => {
      const senders = { kills: () => process.kill(process.pid, 'SIGHUP'), emits: () => process.emit('SIGHUP') };
      for (const [name, send] of Object.entries(senders)) {
        await run(name, async ({ clock }) => {
          const handled = new Promise((resolve) => process.once('SIGHUP', () => resolve(Date.now())));
          send();
          assert.equal(await handled, clock.date().getTime());
        });
      }
    });
  });

  it('a function leaves no signal listener behind', async () => {
    const before = process.listenerCount('SIGTERM');
    await simulate(CALM, ({ run }) => run('web', async () => void process.once('SIGTERM', () => {})));
    assert.equal(process.listenerCount('SIGTERM'), before);
  });
});

describe('the faults of a simulation', () => {
  it('faults begin after the setup', async () => {
    const put = ({ store }: SimulatedCluster) => store.put('key', 'value');
    await simulate({ seed: 1, seeds: 12, setup: put }, async ({ simulation }) => {
      const { crashes, pauses, lost, fullDisks } = simulation.statistics;
      assert.equal(crashes + pauses + lost + fullDisks, 0);
    });
    const faults = [{ type: 'crash', atMs: 1_000, forMs: 1_000, nodes: ['a'] }] as const;
    await simulate({ seed: 1, faults, setup: () => sleep(5_000) }, async ({ simulation }) => {
      await sleep(1_500);
      assert.equal(simulation.isUp('a'), false);
    });
  });

  it('a machine added after faultsUntilMs gets no faults, whatever its name', async () => {
    await simulate({ seeds: 3, members: 0, faultsUntilMs: 20_000, trace }, async ({ run, simulation }) => {
      await sleep(21_000);
      for (const name of ['given', 'members', 'programs']) await assert.doesNotReject(run(name, async () => {}));
      await sleep(20_000);
      const { crashes, pauses } = simulation.statistics;
      assert.deepEqual({ crashes, pauses }, { crashes: 0, pauses: 0 });
    });
  });

  it('no packet is lost once the faults have healed', async () => {
    await simulate({ seeds: 8, members: 0, faultKinds: ['drops'], trace }, async ({ run, healed, simulation }) => {
      await run('receiver', async () => void createSocket('udp4').bind(53));
      await run('sender', async () => {
        const socket = createSocket('udp4');
        setInterval(() => socket.send('x', 53, 'receiver', () => {}), 100);
      });
      await healed();
      const { lost } = simulation.statistics;
      await sleep(10_000);
      assert.equal(simulation.statistics.lost, lost);
    });
  });

  it('only faults of the chosen kinds are injected', async () => {
    const totals = async (faultKinds) => {
      const sums = { crashes: 0, pauses: 0, cut: 0, fullDisks: 0 };
      await simulate({ seeds: 6, members: 2, faultKinds, faultsUntilMs: 3_000 }, async ({ healed, simulation }) => {
        await healed();
        for (const name of Object.keys(sums)) sums[name] += simulation.statistics[name];
      });
      return Object.keys(sums).filter((name) => sums[name] > 0);
    };
    assert.deepEqual(await totals(['crashes']), ['crashes']);
    assert.deepEqual(await totals(['partitions']), ['cut']);
    assert.deepEqual(await totals([]), []);
  });

  it('a disconnect resets TCP connections at both ends, and only between the named machines', async () => {
    const server = file(`
      import { createServer } from 'node:net';
      createServer((socket) => socket.on('error', ({ code }) => console.log(code))).listen(80);
    `);
    const client = file(`
      import { connect } from 'node:net';
      connect(80, 'server').on('error', ({ code }) => console.log(code));
    `);
    const faults = [{ type: 'disconnect', atMs: 1_000, links: [['first', 'server']] }] as const;
    await simulate({ ...CALM, faults }, async (cluster) => {
      await cluster.start('server', server);
      for (const name of ['first', 'second']) await cluster.start(name, client);
      await sleep(2_000);
      assert.deepEqual(
        ['server', 'first', 'second'].map((name) => texts(cluster, name)),
        [['ECONNRESET'], ['ECONNRESET'], []],
      );
    });
  });

  it('faults can hit between a write and its reply', async () => {
    let unanswered = 0;
    const setup = ({ store }: SimulatedCluster) => store.put('ready', '');
    await simulate({ seeds: 10, members: 1, faultKinds: ['crashes'], setup }, async ({ run, simulation }) => {
      let isWriting = false;
      await run('writer', async (own) => {
        if (isWriting) unanswered += 1;
        for (let left = 5; left > 0 && simulation.nowMs < 1_000; left -= 1) {
          isWriting = true;
          await own.put('key', 'value').catch(() => null);
          isWriting = false;
        }
      });
    });
    assert.ok(unanswered > 1, `${unanswered} crashes during a write`);
  });
});

it('simulate rejects invalid arguments, and names them in the error', async () => {
  const test = async () => {};
  await assert.rejects(simulate({ seeds: 0 }, test), /seeds must be/);
  await assert.rejects(simulate({ members: -1 }, test), /members must be/);
  await assert.rejects(simulate({ faultKinds: ['crash'] }, test), /faultKinds must be a list of crashes/);
  await simulate(CALM, async ({ start, run, output }) => {
    await assert.rejects(start('web', join(directory, 'absent.js')), /absent\.js" is not a file/);
    await assert.rejects(start('web', test), /For a function, use run/);
    await assert.rejects(start('web', file(''), { port: '80' }), /"port" of start\(\) must be a number/);
    await assert.rejects(run('web', 'web.js'), /For a file, use start/);
    assert.throws(() => output('web'), /unknown machine "web"/);
  });
});
