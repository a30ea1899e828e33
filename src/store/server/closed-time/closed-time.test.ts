// Slow: the quick run omits this file.
// Needs its own process: it replaces `Date`, timers and functions of node:fs.
import assert from 'node:assert/strict';
import fs, { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { sample } from '../../../../test/support/seeds.ts';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { open } from '../../../exports/coterie.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { Leases } from '../../machine/lease/leases.ts';
import { put } from '../../machine/requests.ts';
import { startMember } from '../member/start-member.ts';
import { enableSharding } from '../served.fixture.ts';
import { passHours, readClockFile } from './clock-file.fixture.ts';
import { CLOCK_FILE, ClockFile, LATEST_TIME_FILE } from './clock-file.ts';

const newPath = pathsIn(temporaryDirectory());
const HOUR_MS = 3_600_000;
const ENTRY = new URL('../../../exports/coterie.ts', import.meta.url);

/** Returns a closed store whose keys `short` and `long` have TTLs of one hour and of ten. */
async function createStore(): Promise<string> {
  const directory = newPath();
  await using store = await open(directory);
  await Promise.all([store.put('short', '', { ttlMs: HOUR_MS }), store.put('long', '', { ttlMs: 10 * HOUR_MS })]);
  return directory;
}

const [ORIGINAL, OTHER] = [await createStore(), await createStore()];

function newStore(original = ORIGINAL): string {
  const directory = newPath();
  cpSync(original, directory, { recursive: true });
  return directory;
}

async function keysIn(directory: string, options = {}): Promise<string> {
  await using store = await open(directory, options);
  return (await Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText)).join();
}

const startAs = (directory: string, options = {}) =>
  startMember({
    name: JSON.parse(readFileSync(join(directory, 'identity.json'), 'utf8')).node,
    directory,
    cluster: null,
    ...options,
  });

async function command(...typed: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(typed);
  assert.equal(code, 0, stderr);
  return stdout;
}

describe('TTLs while a store is closed', () => {
  it('closed time counts against TTLs, and accumulates across restarts', async () => {
    const directory = newStore();
    const seen = [];
    for (const hours of [0.5, 0.4, 0.4, 8.5, 2]) {
      passHours(directory, hours);
      seen.push(await keysIn(directory));
    }
    assert.deepEqual(seen, ['long,short', 'long,short', 'long', 'long', '']);
  });

  for (const [ending, last] of sample(
    Object.entries({
      SIGKILL: `process.kill(process.pid, 'SIGKILL')`,
      SIGTERM: `process.kill(process.pid, 'SIGTERM')`,
      'process.exit()': 'process.exit()',
      'its last statement': '',
    }),
    (_, index) => index === 0,
  )) {
    it(`closed time counts for a just-granted lease of a script that ends with ${ending}`, async () => {
      const directory = newPath();
      const script = `const store = await (await import(process.argv[1])).open(process.argv[2]);
        await store.put('short', '', { ttlMs: ${HOUR_MS} }); ${last}`;
      await using child = new Subprocess('script').spawn(process.execPath, [
        '--input-type=module',
        '-e',
        script,
        ENTRY.href,
        directory,
      ]);
      await child.ended;
      passHours(directory, 2);
      assert.equal(await keysIn(directory), '', child.complaints);
    });
  }

  for (const [fault, damage] of Object.entries({
    missing: (path) => rmSync(path),
    'cut off': (path) => writeFileSync(path, readFileSync(path).subarray(0, 60)),
    'changed in one digit': (path) =>
      writeFileSync(path, readFileSync(path, 'utf8').replace('"originMs":1', '"originMs":-1')),
    'of another store': (path) => {
      const other = newStore(OTHER);
      passHours(other, 2);
      cpSync(join(other, CLOCK_FILE), path);
    },
  })) {
    it(`closed time does not count if the clock record is ${fault}`, async () => {
      const directory = newStore();
      passHours(directory, 2);
      damage(join(directory, CLOCK_FILE));
      assert.equal(await keysIn(directory), 'long,short');
    });
  }

  it('after a power failure, which may lose renewals, closed time counts only for checkpointed leases', async () => {
    const directory = newStore();
    const member = await startAs(directory, { kind: { type: 'embedded' } });
    const { id } = await member.call({ type: 'leaseGrant', id: 0n, ttlSeconds: 3_600 });
    await member.call({ ...put(Buffer.from('renewed'), Buffer.from('')), lease: id });
    await member.call({ type: 'leaseKeepAlive', id }); // the next checkpoint is due in five seconds
    await member.close();
    passHours(directory, 2, { boot: 'an earlier one' });
    assert.equal(await keysIn(directory), 'long,renewed');
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long');
  });

  it('time spent closed does not count against TTLs if a server opens the store next, even for later CLI commands or open()', async () => {
    const directory = newStore();
    passHours(directory, 2);
    const record = readClockFile(directory);
    await (await startAs(directory)).close();
    await command('get', 'short', '--data', directory);
    assert.equal(readClockFile(directory), record);
    assert.equal(await keysIn(directory), 'long,short');
  });

  it('time spent closed counts against TTLs when a CLI command or open() opens the store', async () => {
    const directory = newStore();
    passHours(directory, 2);
    assert.doesNotMatch(await command('get', '--prefix', '', '--data', directory), /short/);
    passHours(directory, 10);
    assert.equal(await keysIn(directory), '');
  });

  it('closed time is applied before any opener of a shared directory gets a response', async () => {
    const directory = newStore();
    passHours(directory, 2);
    assert.deepEqual(await Promise.all([1, 2, 3].map(() => keysIn(directory, { shared: true }))), [
      'long',
      'long',
      'long',
    ]);
  });

  it('time spent closed does not count against TTLs when a process takes over a shared directory, but does after the next close', async () => {
    const directory = newStore();
    passHours(directory, 2);
    const member = await startAs(directory, { kind: { type: 'shared', occasion: 'takeover' } });
    await member.call(put(Buffer.from('x'), Buffer.from('')));
    await member.close();
    assert.equal(await keysIn(directory), 'long,short,x');
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long,x');
  });

  it('a failed takeover of a shared directory closes the clock file, and later time spent closed still counts against TTLs', async (t) => {
    const directory = newStore();
    const close = t.mock.method(ClockFile.prototype, 'close');
    const reload = t.mock.method(Leases.prototype, 'reload', () => {
      throw new Error('cut short');
    });
    await assert.rejects(startAs(directory, { kind: { type: 'shared', occasion: 'takeover' } }), /cut short/);
    reload.mock.restore();
    const closes = close.mock.callCount();
    passHours(directory, 2);
    assert.deepEqual([await keysIn(directory), closes], ['long', 1]);
  });

  it('closed time never counts once the store has had a second member', async () => {
    const directory = newStore();
    const member = await startAs(directory, { kind: { type: 'embedded' } });
    assert.equal(await member.changeMembers({ type: 'addLearner', node: 'other' }), null);
    assert.equal(readClockFile(directory), '');
    assert.equal(await member.changeMembers({ type: 'remove', node: 'other' }), null);
    await member.close();
    await keysIn(directory);
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long,short');
  });

  it('closed time counts against TTLs in a sharded store', async () => {
    const directory = newStore();
    const member = await startAs(directory);
    await enableSharding([{ member }], ['m']);
    await member.close();
    assert.equal(await keysIn(directory), 'long,short');
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long');
  });

  it('closed time counts against TTLs with authentication enabled', async () => {
    const directory = newStore();
    const member = await startAs(directory, { kind: { type: 'embedded' } });
    for (const action of ['addUser', 'grantRole', 'enable'])
      await member.call(AuthRequest.of({ action, user: 'root', role: 'root' }));
    assert.equal(member.auth.state.isEnabled, true);
    await member.close();
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long');
  });

  it("a restored store counts no closed time, even with the original's clock file", async () => {
    const [directory, backup, restored] = [newStore(), newPath(), newPath()];
    {
      await using store = await open(directory);
      await store.backup(backup);
    }
    await command('restore', backup, '--data', restored);
    passHours(directory, 2);
    cpSync(join(directory, CLOCK_FILE), join(restored, CLOCK_FILE));
    assert.equal(await keysIn(restored), 'long,short');
  });

  // Next.js wraps `Date` in the same ways.
  for (const [fake, install] of Object.entries({
    Date: (t) => t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 20 * HOUR_MS }),
    'Date.now': (t, now = Date.now) => t.mock.method(Date, 'now', () => now() + 20 * HOUR_MS),
  })) {
    it(`closed time uses the real clock if ${fake} is mocked in either run`, async (t) => {
      const directory = newStore();
      passHours(directory, 2);
      install(t);
      assert.equal(await keysIn(directory), 'long');
      t.mock.reset();
      passHours(directory, 7);
      assert.equal(await keysIn(directory), 'long');
      install(t);
      await keysIn(directory);
      t.mock.reset();
      passHours(directory, 2);
      assert.equal(await keysIn(directory), '');
    });
  }

  it('closed time does not count if timers are faked in either run', async (t) => {
    const directory = newStore();
    passHours(directory, 2);
    t.mock.timers.enable({ now: Date.now() });
    assert.equal(await keysIn(directory), 'long,short');
    t.mock.reset();
    passHours(directory, 2);
    const store = await open(directory);
    assert.notEqual(await store.get('short'), null);
    t.mock.timers.enable({ now: Date.now() });
    await store.close();
    t.mock.reset();
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long,short');
  });

  it('many expired leases, and one with many keys, are revoked before open() resolves', async () => {
    const directory = newStore();
    {
      await using store = await open(directory);
      const newLease = () => store.lease(3_600, { keepAlive: false });
      const lease = await newLease();
      for (let batch = 0; batch < 11; batch += 1)
        await store.transact((tx) => {
          for (let key = 0; key < 1_000; key += 1) tx.put(`many/${batch}/${key}`, '', { lease });
        });
      await Promise.all(
        Array.from({ length: 500 }, async (_, key) => store.put(`each/${key}`, '', { lease: await newLease() })),
      );
    }
    passHours(directory, 2);
    assert.equal(await keysIn(directory), 'long');
    // The long revocation deleted the other lease's checkpoint, which must have been written again.
    passHours(directory, 9);
    assert.equal(await keysIn(directory), '');
  });
});

describe('a wrong clock', () => {
  const YEAR_HOURS = 365 * 24;

  /** Returns a function that sets by how many hours the machine's clock is ahead. */
  function controlClock(t) {
    let offsetMs = 0;
    t.mock.method(ClockFile.prototype, 'wallNow', () => Date.now() + offsetMs);
    return (hours: number) => {
      offsetMs = hours * HOUR_MS;
    };
  }

  /** Opens and closes the store once with each offset of the clock, and returns the keys that each run saw. */
  async function runAt(t, directory: string, offsetsHours: number[]): Promise<string[]> {
    const setClock = controlClock(t);
    const seen = [];
    for (const hours of offsetsHours) {
      setClock(hours);
      seen.push(await keysIn(directory));
    }
    return seen;
  }

  for (const [runs, offsets] of Object.entries({
    'one run': [-YEAR_HOURS],
    'two runs in a row': [-YEAR_HOURS, -YEAR_HOURS],
    'two runs, the second less so': [-YEAR_HOURS, -100],
    'two runs, the second more so': [-100, -YEAR_HOURS],
  })) {
    it(`no key expires early after the clock was behind in ${runs}, and TTLs then resume`, async (t) => {
      const seen = await runAt(t, newStore(), [...offsets, 0, 2]);
      assert.deepEqual(seen, [...offsets.map(() => 'long,short'), 'long,short', 'long']);
    });
  }

  it('no key expires early if the clock was behind in the first run after upgrading from 0.8', async (t) => {
    const directory = newStore();
    rmSync(join(directory, LATEST_TIME_FILE));
    const seen = await runAt(t, directory, [-YEAR_HOURS, -YEAR_HOURS, 0, 2]);
    assert.deepEqual(seen, ['long,short', 'long,short', 'long,short', 'long']);
  });

  it('a clock that is behind is still detected after a server has used the directory', async (t) => {
    const directory = newStore();
    await (await startAs(directory)).close();
    assert.equal((await runAt(t, directory, [-YEAR_HOURS, 0])).at(-1), 'long,short');
  });

  it('no key expires early if, after a killed run, the clock is set back to a time during that run', async (t) => {
    const [directory, killed] = [newStore(), newPath()];
    const setClock = controlClock(t);
    {
      await using store = await open(directory);
      setClock(100);
      await store.put('x', '');
      cpSync(directory, killed, { recursive: true });
    }
    setClock(50);
    await keysIn(killed);
    setClock(100);
    assert.equal(await keysIn(killed), 'long,short,x');
  });

  for (const [change, [first, last], expected] of [
    ['deletes nothing if it is set back during a run', [0, -YEAR_HOURS], 'long,short'],
    ['does not stop the counting if it is corrected during a run', [-YEAR_HOURS, 0], 'long'],
  ] as const) {
    it(change, async (t) => {
      const directory = newStore();
      const setClock = controlClock(t);
      setClock(first);
      const store = await open(directory);
      await store.get('long'); // open() may resolve before the election, and without a leader there is no time to record
      setClock(last);
      await store.close();
      setClock(2);
      assert.equal(await keysIn(directory), expected);
    });
  }

  it('after a run with the clock ahead, time spent closed does not count against TTLs until the real time catches up', async (t) => {
    const seen = await runAt(t, newStore(), [0.5, 0, 0.4, 5, 5.4, 7]);
    assert.deepEqual(seen, [...Array(5).fill('long,short'), 'long']);
  });

  it('deleting the two documented clock files recovers from a clock that was ahead', async (t) => {
    const directory = newPath();
    const setClock = controlClock(t);
    setClock(YEAR_HOURS);
    await keysIn(directory);
    for (const name of ['clock.json', 'clock-latest.json']) rmSync(join(directory, name));
    setClock(0);
    {
      await using store = await open(directory);
      await store.put('short', '', { ttlMs: HOUR_MS });
    }
    setClock(2);
    assert.equal(await keysIn(directory), '');
  });
});

describe('the clock record of a running store', () => {
  function replaceInFs(t, name: string, isAffected, replacement) {
    const original = fs[name];
    const mock = t.mock.method(fs, name, (...args) => (isAffected(...args) ? replacement : original)(...args));
    syncBuiltinESMExports();
    const restore = () => {
      mock.mock.restore();
      syncBuiltinESMExports();
    };
    t.after(restore);
    return restore;
  }
  const failWith = (code: string) => () => {
    throw Object.assign(new Error(code), { code });
  };
  const isRecord = (_, text) => typeof text === 'string' && text.includes('originMs');
  const renew = (member, id: bigint) => member.call({ type: 'leaseKeepAlive', id });

  async function startWithLease(directory: string) {
    const member = await startAs(directory, { kind: { type: 'embedded' } });
    const { id } = await member.call({ type: 'leaseGrant', id: 0n, ttlSeconds: 3_600 });
    return { member, id };
  }

  it('the clock record is discarded if it cannot be updated', async (t) => {
    const directory = newStore();
    const { member, id } = await startWithLease(directory);
    replaceInFs(t, 'writeSync', isRecord, failWith('ENOSPC'));
    assert.equal((await renew(member, id)).ttlSeconds, 3_600);
    assert.equal(readClockFile(directory), '');
    await member.close();
  });

  it('closed time is not counted twice if the clock file cannot be opened for writing', async (t) => {
    const directory = newStore();
    passHours(directory, 6);
    const isOpenForWriting = (path, flags) => String(path).endsWith(CLOCK_FILE) && flags & fs.constants.O_WRONLY;
    const restore = replaceInFs(t, 'openSync', isOpenForWriting, failWith('EMFILE'));
    assert.equal(await keysIn(directory), 'long');
    restore();
    passHours(directory, 6);
    assert.equal(await keysIn(directory), 'long');
  });

  it('puts, lease grants and reads do not rewrite the clock record', async () => {
    const directory = newStore();
    await using store = await open(directory);
    await store.put('first', '');
    const { renewedByMs } = JSON.parse(readClockFile(directory));
    await store.put('key', '', { lease: await store.lease(3_600, { keepAlive: false }) });
    await store.get('key');
    assert.equal(JSON.parse(readClockFile(directory)).renewedByMs, renewedByMs);
  });

  it('the clock record tracks clock changes while the store is idle', async (t) => {
    const directory = newStore();
    await using store = await open(directory);
    await store.get('long');
    const originMs = () => JSON.parse(readClockFile(directory)).originMs;
    const beforeMs = originMs();
    const now = performance.now.bind(performance);
    t.mock.method(performance, 'now', () => now() + 5_000);
    await eventually(() => originMs() < beforeMs - 1_000);
  });

  it("the clock record moves with its directory, and never overwrites another store's files", async () => {
    const [directory, moved, other] = [newStore(), newPath(), OTHER];
    const first = await startWithLease(directory);
    renameSync(directory, moved);
    await first.member.close();
    assert.equal(JSON.parse(readClockFile(moved)).boot, 'closed');
    assert.equal(existsSync(directory), false);

    const second = await startWithLease(moved);
    for (const name of ['identity.json', CLOCK_FILE]) writeFileSync(join(moved, name), readFileSync(join(other, name)));
    await second.member.close();
    assert.equal(readClockFile(moved), readClockFile(other));
  });
});
