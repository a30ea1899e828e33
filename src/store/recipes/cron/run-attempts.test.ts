// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever } from '../../../../test/support/values.ts';
import { type CronOptions, NonRetryableError, type Run, type Worker } from '../../../exports/coterie.ts';
import { type SimulatedCluster, simulate } from '../../../exports/testing.ts';
import type { CronStatus } from './cron-admin.ts';

const FIRST_MS = Date.parse('2027-02-01T00:00:00Z');
const MONTHLY = '0 0 1 * *';
const EVERY_MINUTE = '* * * * *';

interface Scenario {
  readonly cluster: SimulatedCluster;
  /** The scheduled time of each attempt's run. */
  readonly runs: number[];
  /** When each attempt started, rounded down. */
  readonly starts: number[];
  status(): Promise<CronStatus>;
  until(second: number): Promise<void>;
  start(machine: string, pattern: string, work: (run: Run) => unknown, options?: CronOptions): Promise<Worker>;
}

const seconds = (date: Date | null | undefined): number => (Number(date) - FIRST_MS) / 1_000;
const fail = (): Promise<never> => Promise.reject(new Error('bank down'));
const failFirstRun = ({ at }: Run): unknown => seconds(at) === 0 && fail();
const times = (count: number, second = 0): number[] => new Array(count).fill(second);

/** Runs a scenario whose times are seconds since the first due time of the cron `c`. */
function scenario(body: (scenario: Scenario) => Promise<void>): Promise<void> {
  const options = { seed: 1, members: 1, faults: [], startDate: new Date(FIRST_MS - 5_000), withinMs: 86_400_000 };
  return simulate(options, async (cluster) => {
    const { clock } = cluster.store;
    const [runs, starts]: [number[], number[]] = [[], []];
    await body({
      cluster,
      runs,
      starts,
      status: async () => (await cluster.store.crons())[0] ?? assert.fail('no cron is listed'),
      until: (second) => clock.wait(1_000 * (second - seconds(clock.date()))),
      start(machine, pattern, work, given) {
        const record = (run: Run): unknown => {
          runs.push(seconds(run.at));
          starts.push(Math.floor(seconds(clock.date())));
          return work(run);
        };
        return cluster.connect(machine).cron('c', pattern, record, { onError() {}, ...given });
      },
    });
  });
}

test('a monthly run is retried until it succeeds, with a backoff that doubles up to an hour', () =>
  scenario(async ({ start, until, runs, starts, status }) => {
    const options = { startingDeadlineSeconds: 1, ttlSeconds: 600 };
    await start('m', MONTHLY, ({ attempt }) => attempt < 15 && fail(), options);
    await until(11_400);
    assert.deepEqual(runs, times(15));
    const delays = starts.slice(1).map((second, index) => second - Number(starts[index]));
    for (const [index, delay] of delays.entries())
      assert.ok(Math.abs(delay - Math.min(2 ** index, 3_600)) <= 1, `${delays}`);
    const { lastRun, nextRun, retryAt } = await status();
    assert.deepEqual([lastRun?.outcome, lastRun?.attempt, retryAt], ['completed', 15, undefined]);
    assert.deepEqual(nextRun, new Date('2027-03-01'));
  }));

for (const [name, [pattern, options, expected]] of Object.entries<[string, CronOptions, number]>({
  'five attempts, although later times pass': ['*/10 * * * * *', {}, 5],
  'the attempts that fall before the next time': [EVERY_MINUTE, {}, 6],
  'five attempts if it has no next time': ['0 0 0 1 2 * 2027', {}, 5],
  'seven attempts with attempts: 7 if it has no next time': ['0 0 0 1 2 * 2027', { attempts: 7 }, 7],
  'one attempt with attempts: 1': [MONTHLY, { attempts: 1 }, 1],
  'seven attempts with attempts: 7': [MONTHLY, { attempts: 7 }, 7],
  'no attempt after the next time with attempts: 9': [EVERY_MINUTE, { attempts: 9 }, 6],
}))
  test(`a run gets ${name}`, () =>
    scenario(async ({ start, until, runs, status }) => {
      await start('m', pattern, failFirstRun, options);
      await until(270);
      assert.equal(runs.filter((second) => second === 0).length, expected);
      assert.equal((await status()).retryAt, undefined);
    }));

test('the next run starts on time after a run has failed permanently', () =>
  scenario(async ({ start, until, starts, status }) => {
    await start('m', EVERY_MINUTE, failFirstRun, { startingDeadlineSeconds: 1 });
    await until(65);
    assert.deepEqual([starts, (await status()).skipped], [[0, 1, 3, 7, 15, 31, 60], undefined]);
  }));

for (const ending of ['fails', 'succeeds'])
  test(`a run that becomes due during the previous run's sixth attempt still executes if that attempt ${ending}`, () =>
    scenario(async ({ start, until, runs, status }) => {
      await start('m', EVERY_MINUTE, async (run) => {
        if (run.attempt === 6) await until(62);
        if (run.attempt < 6 || ending === 'fails') await failFirstRun(run);
      });
      await until(65);
      assert.deepEqual([runs, (await status()).skipped], [[...times(6), 60], undefined]);
    }));

test("a NonRetryableError in a cron run's sixth attempt stops its retries", () =>
  scenario(async ({ start, until, runs }) => {
    await start('m', MONTHLY, ({ attempt }) => (attempt < 6 ? fail() : Promise.reject(new NonRetryableError('no'))));
    await until(130);
    assert.deepEqual(runs, times(6));
  }));

for (const [crashing, expected] of [
  [4, 8],
  [5, 5],
  [6, 6],
  [7, 7],
])
  test(`a crash in attempt ${crashing} ${crashing === expected ? 'ends' : 'does not end'} a run's retries`, () =>
    scenario(async ({ cluster, start, until, runs, status }) => {
      const work = ({ attempt }: Run): unknown => {
        if (attempt !== crashing) return attempt < 8 && fail();
        cluster.simulation.pause('first');
        void cluster.store.cron('c', MONTHLY, (run) => runs.push(0) && work(run), { onError() {} });
        return forever();
      };
      await start('first', MONTHLY, work, { ttlSeconds: 2 });
      await until(200);
      const { lastRun, retryAt } = await status();
      assert.deepEqual([runs.length, lastRun?.attempt, retryAt], [expected, expected, undefined]);
      assert.equal(lastRun?.outcome, crashing === expected ? 'failed' : 'completed');
    }));

test("a deploy that interrupts a run's sixth attempt does not stop its retries", () =>
  scenario(async ({ start, until, status }) => {
    const old = await start('old', MONTHLY, ({ attempt }) => (attempt < 6 ? fail() : forever()));
    await until(35);
    await old.close({ timeoutMs: 100 });
    await start('new', MONTHLY, ({ attempt }) => attempt < 7 && fail());
    await until(70);
    assert.partialDeepStrictEqual((await status()).lastRun, { outcome: 'completed', attempt: 7 });
  }));

for (const [name, [pattern, expected]] of Object.entries<[string, number[]]>({
  'whose next time is far': ['10 0 0 1 * *', times(9)],
  'whose next time is near': ['*/2 * * * *', [...times(7), 120, 240]],
}))
  test(`a new pattern ${name} determines when the old pattern's failed run stops being retried`, () =>
    scenario(async ({ start, until, runs }) => {
      const old = await start('old', MONTHLY, fail);
      await until(20);
      await start('new', pattern, failFirstRun);
      await old.close();
      await until(270);
      assert.deepEqual(runs, expected);
    }));

test('a failure warning includes the total number of attempts only once that is known', () =>
  scenario(async ({ cluster, until }) => {
    const warnings: unknown[] = [];
    await cluster.run('m', async (store) => {
      process.on('warning', ({ message }) => warnings.push(/attempt \d+( of \d+)?/.exec(message)?.[0]));
      await store.cron('c', EVERY_MINUTE, failFirstRun);
    });
    await until(40);
    assert.deepEqual(warnings, [...[1, 2, 3, 4, 5].map((attempt) => `attempt ${attempt}`), 'attempt 6 of 6']);
  }));

test("a failed run's retryAt is reported, also after a manual trigger has run in between", () =>
  scenario(async ({ cluster: { store }, start, until, status }) => {
    const cron = await start('m', MONTHLY, failFirstRun);
    await until(35);
    await store.triggerCron('c');
    await until(36);
    const { nextRun, retryAt, lastRun } = await status();
    assert.deepEqual([nextRun, Math.floor(seconds(retryAt)), lastRun?.isTriggered], [new Date('2027-03-01'), 63, true]);
    await cron.close();
    await store.removeCron('c');
    assert.equal(await store.count({ prefix: 'cron/' }), 0);
  }));

for (const [options, expected] of [
  [{}, 5],
  [{ attempts: 2 }, 2],
  [{ attempts: 7 }, 7],
] as const)
  test(`a trigger gets ${expected} attempts with ${JSON.stringify(options)}`, () =>
    scenario(async ({ cluster: { store }, start, until, runs }) => {
      await start('m', '0 0 15 * *', fail, options);
      await store.triggerCron('c', { at: new Date(FIRST_MS) });
      await until(140);
      assert.deepEqual(runs, times(expected));
    }));

test("a trigger's at option sets run.at, and neither delays the run nor replaces a scheduled one", () =>
  scenario(async ({ cluster: { store }, start, until, runs, starts, status }) => {
    await start('m', EVERY_MINUTE, () => {}, { startingDeadlineSeconds: 1 });
    await until(10);
    for (const second of [60, -86_400, 0]) await store.triggerCron('c', { at: new Date(FIRST_MS + 1_000 * second) });
    await store.triggerCron('c', { at: '2027-02-01T01:02:00+01:00' });
    await until(11);
    const { lastRun, nextRun } = await status();
    assert.deepEqual([seconds(lastRun?.at), lastRun?.isTriggered, seconds(nextRun)], [120, true, 60]);
    await until(121);
    assert.deepEqual(runs, [0, 60, -86_400, 0, 120, 60, 120]);
    assert.deepEqual(starts, [0, 10, 10, 10, 10, 60, 120]);
  }));

test('a hung triggered run is reported even if its at is in the future', () =>
  scenario(async ({ cluster: { store }, start, until, status }) => {
    await start('m', '*/10 * * * * *', ({ at }) => seconds(at) > 0 && forever());
    await until(1);
    await store.triggerCron('c', { at: '2030-01-01' });
    await until(35);
    assert.equal(Math.floor(seconds((await status()).overrunningSince)), 1);
  }));

test('the next run after a failed one becomes overdue if no instance is alive', () =>
  scenario(async ({ start, until, status }) => {
    const cron = await start('m', EVERY_MINUTE, fail);
    await until(20);
    await cron.close();
    await until(130);
    const { nextRun, retryAt } = await status();
    assert.deepEqual([seconds(nextRun), retryAt], [60, undefined]);
  }));

test('an invalid attempts option or trigger time is rejected', () =>
  scenario(async ({ cluster: { store }, start }) => {
    for (const attempts of [0, 1.5, Number.NaN])
      await assert.rejects(start('m', MONTHLY, fail, { attempts }), /attempts must be a positive integer/);
    for (const at of [new Date(Number.NaN), new Date(-1), new Date(8e15), '2027-02-30', '2027-02-01T00:00', 'today'])
      await assert.rejects(store.triggerCron('c', { at }), { code: 'invalidArgument' }, String(at));
  }));
