// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { connect } from '../../../exports/coterie.ts';
import { shows } from '../../../store/console/console.fixture.ts';
import { LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

async function setUp(t: TestContext) {
  const served = await serveMember();
  const store = connect(served.address, LONG_TIMEOUT);
  t.after(async () => {
    await store.close();
    await served[Symbol.asyncDispose]();
  });
  const env = { COTERIE_ENDPOINTS: served.address };
  const run = (line: string, input = '') => runRecorded(line.split(' '), { env, input: async () => input });
  const printed = async (line: string, input = ''): Promise<string> => {
    const { code, stdout, stderr } = await run(line, input);
    assert.deepEqual([code, stderr], [0, '']);
    return stdout;
  };
  const refused = async (line: string, expected: number, why: RegExp, input = ''): Promise<void> => {
    const { code, stderr } = await run(line, input);
    assert.match(stderr, why);
    assert.equal(code, expected);
  };
  /** Starts `queue work`, and returns a function that interrupts it. */
  const work = (flags: string, script: string) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const words = ['queue', 'work', ...flags.split(' '), '--', 'sh', '-c', script];
    const ended = runRecorded(words, { env, interrupted: () => promise });
    return () => {
      resolve();
      return ended;
    };
  };
  return { served, store, run, printed, refused, work };
}

test('a delay may be negative or have a fraction', async (t) => {
  const { store, printed, refused } = await setUp(t);
  for (const delay of ['-90', '-1.5h', '90.0005']) await printed(`queue add mail 1 --delay ${delay}`);
  await printed('queue add mail - --with-options', '{"value":1,"delayMs":-0.5}');
  await refused('queue add mail 1 --delay -5x', 2, /unknown unit/);
  assert.partialDeepStrictEqual(await store.queue('mail').counts(), { waiting: 3, delayed: 1 });
});

test('a group is listed, counted, paused, drained and resumed, and an empty name is refused', async (t) => {
  const { store, printed, refused } = await setUp(t);
  const queue = store.queue('mail');
  await queue.addMany([{ value: 1, id: 'own', group: 'a/b' }, { value: 2, group: 'a' }, { value: 3 }]);
  for (const verb of ['list', 'counts', 'pause', 'resume', 'drain'])
    await refused(`queue ${verb} mail --group `, 2, /--group must not be empty/);
  await refused('queue list --group a', 2, /needs a QUEUE/);
  assert.equal(await printed('queue list mail --group a/b'), 'own\twaiting\t0\t1\n');
  assert.equal(JSON.parse(await printed('queue counts mail --group a/b --json')).waiting, 1);
  await printed('queue pause mail --group a/b');
  assert.equal(await printed('queue paused-groups mail'), 'a/b\n');
  assert.match(await printed('queue list'), /\nmail +3 .* groups +\d+s\n$/);
  assert.equal(await printed('queue drain mail --group a/b'), '1\n');
  await printed('queue resume mail --group a/b');
  assert.equal(await printed('queue paused-groups mail --json'), '');
  assert.deepEqual([(await queue.counts()).waiting, await queue.isPaused()], [2, false]);
});

test('a bad job is reported with its line of stdin, and no job is added', async (t) => {
  const { printed, refused, run } = await setUp(t);
  for (const bad of [
    'nope',
    '// a comment',
    '{"value":1,"priority":"high"}',
    '{"value":1,"priority":1,"group":"g"}',
    '{"value":1,"id":""}',
    '{"value":1,"id":"\\ud800"}',
    '{"value":1,"group":null}',
    '{"value":1,"delayMs":"5s"}',
    '{"value":1,"timeoutMs":0}',
    '{"value":1e999}',
    `{"value":${'['.repeat(1_001)}${']'.repeat(1_001)}}`,
    `{"value":"${'x'.repeat(5 * 2 ** 20)}"}`,
  ]) {
    for (const end of ['\n', '\r\n', '\r']) {
      const input = `${`{"value":1}${end}${end}`.repeat(150)}${bad}${end}{"value":2}`;
      const { code, stderr } = await run('queue add mail - --with-options', input);
      assert.notEqual(code, 0);
      assert.match(stderr, /line 301 of stdin/, bad.slice(0, 40));
      assert.doesNotMatch(stderr, /jobs\[|\\r/);
      if (bad.length > 2 ** 20) assert.match(stderr, /the limit is 1\.5 MiB/);
    }
  }
  await refused('queue add mail -', 2, /line 3 of stdin: a job's value/, '1\n\n1e999');
  await refused('queue add mail 1e999', 2, /^coterie: the job: /);
  assert.equal(await printed('queue list'), 'no queues\n');
});

test('jobs are added from stdin, shown, cancelled and paused', async (t) => {
  const { printed, refused } = await setUp(t);
  assert.equal(await printed('queue list'), 'no queues\n');
  await refused('queue add mail -', 2, /line 2 of stdin must be JSON/, '1\nnope\n');
  await refused('queue add mail - --with-options', 2, /unknown field "delay"/, '{"value":1,"delay":5}');
  await refused('queue add mail 1 --priority high', 2, /--priority must be an integer/);
  await refused('queue work mail --rate-limit 5 -- true', 2, /N\/TIME/);
  assert.match(await printed('queue add mail -', '1\n\n"two"\r\n'), /^\w+\n\w+\n$/);
  assert.equal(await printed('queue add mail - --with-options --priority -5', '{"value":[3],"id":"c"}'), 'c\n');
  assert.match(
    await printed('queue get mail c'),
    /^id +c\nstate +waiting\nattempts +0\npriority +-5\nvalue +\[3\]\nadded +\S+Z\n$/,
  );
  await printed('queue pause mail');
  assert.match(await printed('queue list'), /\nmail +3 +0 +0 +0 +0 +\d+s +yes +\d+s\n$/);
  await printed('queue resume mail');
  assert.equal(await printed('queue cancel mail c --json'), '{"cancelled":true}\n');
  const { isPaused, counts } = JSON.parse(await printed('queue list --json'));
  assert.deepEqual([isPaused, counts.waiting], [false, 2]);
  await refused('queue cancel mail c', 1, /its state is cancelled/);
  await refused('queue result mail c', 1, /cancelled/);
  for (const verb of ['get', 'cancel', 'result']) await refused(`queue ${verb} mail other --json`, 4, /"jobNotFound"/);
  assert.equal(await printed('queue drain mail'), '2\n');
  assert.equal(await printed('queue drain mail --json'), '{"removed":0}\n');
});

test('a worker stores results, fails a job without retrying, and releases a job at its shutdown deadline', async (t) => {
  const { store, printed, refused, work } = await setUp(t);
  const script = 'v=$(cat); case $v in 0) exit 65;; 1) sleep 600;; *) echo "[$v]";; esac';
  const stop = work('q --result --no-retry-code 65 --rate-limit 100/s --shutdown-timeout 0', script);
  assert.equal(await printed('queue add q - --wait', '7\n8\n'), '[7]\n[8]\n');
  await refused('queue add q 0 --id bad --wait', 1, /exited with code 65/);
  assert.equal(JSON.parse(await printed('queue get q bad --json')).attempts, 1);
  await printed('queue add q 1 --id slow');
  const state = async () => (await store.queue('q').get('slow'))?.state;
  await until(
    async () => (await state()) === 'active' || undefined,
    () => 'the job to start',
  );
  assert.equal((await stop()).code, 0);
  await using _next = store.queue('q').work(async () => 'second try');
  assert.equal(await printed('queue result q slow'), '"second try"\n');
});

test('the CLI supports job groups, deduplication, dead letters, and discard without an id', async (t) => {
  const { store, run, printed, refused, work } = await setUp(t);
  await refused('queue add q 1 --group g --priority 1', 2, /--priority cannot be combined with --group/);
  await refused('queue add q 1 --dead-letter q', 2, /another queue/);
  await refused('queue work q --backoff-jitter 2 -- true', 2, /from 0 to 1/);
  const lines = '{"value":1,"id":"a"}\n{"value":2,"id":"a"}';
  const added = await run('queue add q - --with-options --group g --dead-letter dead --json', lines);
  assert.deepEqual([added.code, added.stdout], [0, '{"id":"a"}\n{"id":"a","isDuplicate":true}\n']);
  assert.match(added.stderr, /job 'a' was not added/);
  await printed('queue add q 3 --id b --group g');
  const backoff = '--attempts 2 --backoff 1h --backoff-max 1ms --backoff-jitter 0.5';
  const stop = work(`q ${backoff} --group-concurrency 2 --dead-letter other`, '[ "$COTERIE_JOB_GROUP" != g ]');
  for (const id of ['a', 'b']) await refused(`queue result q ${id}`, 1, /exited with code 1/);
  await stop();
  for (const name of ['dead', 'other']) assert.equal((await store.queue(name).counts()).waiting, 1);
  assert.match(await printed('queue get q a'), /\ngroup +g\nadded .*\nstarted .*\nfinished .*\nhost .*\npid +\d+\n/);
  assert.match(await printed('queue list q --long'), /^a\tfailed\t2\tg\t(\S+Z\t){3}\S+\t\d+\t1\t/m);
  assert.equal(await printed('queue discard q'), '2\n');
});

test("the CLI debounces jobs and changes a job's delay", async (t) => {
  const { printed, refused } = await setUp(t);
  await refused('queue add q 1 --debounce-key k --id a', 2, /--debounce-key cannot be combined with --id/);
  const id = (await printed('queue add q 1 --debounce-key k --delay 1h')).trim();
  assert.equal(await printed('queue add q - --with-options', '{"value":2,"debounceKey":"k"}'), `${id}\n`);
  await refused(`queue change-delay q ${id} soon`, 2, /TIME must be a duration/);
  assert.equal(await printed(`queue change-delay q ${id} 1h30m`), 'due in 90m\n');
  assert.equal(await printed('queue list q'), `${id}\tdelayed\t0\t2\n`);
  const { dueAt } = JSON.parse(await printed('queue list q --json'));
  assert.match(await printed(`queue get q ${id}`), new RegExp(`\ndue +${dueAt}\n$`));
  // Scripts read everything after the value as the job's error.
  assert.deepEqual((await printed('queue list q --long')).split('\t').slice(9), ['2\n']);
  assert.equal(await printed(`queue change-delay q ${id} 0 --json`), '{"delayMs":0}\n');
  await refused(`queue change-delay q ${id} 0`, 1, /its state is waiting/);
  await refused('queue change-delay q other 0', 4, /is not in queue/);
});

test('queue work says why it waits on a full store', async () => {
  await using served = await serveMember({ quotaBytes: 10_000 });
  await using store = connect(served.address, LONG_TIMEOUT);
  await store.queue('q').add('x'.repeat(10_001));
  await assert.rejects(store.put('k', 'v'), { code: 'noSpace' });
  const warned = Promise.withResolvers<string>();
  const terminal = { warn: warned.resolve, interrupted: async () => void (await warned.promise) };
  const { code } = await runRecorded(['queue', 'work', 'q', '--endpoints', served.address, '--', 'true'], terminal);
  assert.match(await warned.promise, /space exceeded/);
  assert.equal(code, 0);
});

test('crons are listed, triggered and removed', async (t) => {
  const { store, printed, refused } = await setUp(t);
  const failed = Promise.withResolvers<unknown>();
  const fail = () => Promise.reject(new Error('no\ndisk'));
  const worker = await store.cron('report', '0 0 0 1 1 * 2199', fail, { onError: failed.resolve });
  await refused('cron remove report', 1, /1 live process runs it/);
  await printed('cron trigger report');
  await failed.promise;
  await worker.close();
  assert.match(await printed('cron list'), /\nreport .* UTC +0 +2199-01-01T00:00:00Z +\S+Z +failed: no\\ndisk\n$/);
  assert.equal(JSON.parse(await printed('cron list --json')).lastRun.isTriggered, true);
  await refused('cron trigger report', 1, /no live process/);
  await printed('cron remove report');
  for (const verb of ['trigger', 'remove']) await refused(`cron ${verb} report`, 4, /no cron/);
});

test("cron trigger accepts the run's scheduled time, and cron list shows a pending retry", async (t) => {
  const { store, printed, refused } = await setUp(t);
  const ran = Promise.withResolvers<Date>();
  await using _cron = await store.cron('c', '0 0 0 1 1 * 2199', ({ at }) => ran.resolve(at));
  await refused('cron trigger c --at 2027-03-01T03:00', 2, /--at needs a time zone/);
  await printed('cron trigger c --at 2027-03-01T03:00+01:00');
  assert.deepEqual(await ran.promise, new Date('2027-03-01T02:00Z'));
  await store.put('cron/c/delayed/2198-01-01T00:00:00.000000Z/trigger-1', '{"attempts":1}');
  assert.match(await printed('cron list'), /retry at 2198-01-01T00:00:00Z/);
});

test('cron list and the console show a run that may be hung', async (t) => {
  const { served, store, printed } = await setUp(t);
  const schedule = '0 3 * * * UTC';
  await using lease = await store.lease(600);
  await store.put('cron/c/workers/1f', schedule, { lease });
  await store.put(`cron/c/body/${schedule}`, '"2020-01-01T03:00:00.000Z"');
  await store.put(`cron/c/active/1f/${schedule}`, '{"attempts":1}');
  assert.match(await printed('cron list'), /may be hung: running since 2020-01-01T03:00:00Z/);
  for (const page of ['', 'crons']) await shows(`http://${served.address}/${page}`, / c may be hung.* since 2020/);
});

test('cron list shows skipped times', async (t) => {
  const { store, printed } = await setUp(t);
  const pattern = '0 0 0 1 1 * 2020-2022,2199';
  await (await store.cron('c', pattern, assert.fail)).close();
  await store.delete({ prefix: 'cron/c/delayed/' });
  await store.put(`cron/c/body/${pattern} UTC`, '"2020-01-01T00:00:00.000Z"');
  await store.put(`cron/c/delayed/2020-01-01T00:00:00.000000Z/${pattern} UTC`, '{"attempts":0}');
  const ran = Promise.withResolvers<unknown>();
  await using _cron = await store.cron('c', pattern, async (run) => ran.resolve(run));
  await ran.promise;
  assert.match(await printed('cron list'), /SKIPPED\n.* 2 missed: 2020-01-01T00:00:00Z to 2021-01-01T00:00:00Z\n$/);
});

test('with authentication, listings follow permissions, and /metrics has totals without names', async (t) => {
  const { served, printed, refused } = await setUp(t);
  const setup = [
    ...['queue add secret 1', 'queue add team-a 1', 'user add root', 'user grant root root', 'user add ann'],
    ...['role add team', 'role grant team read queue/team- --prefix', 'user grant ann team', 'auth enable'],
  ];
  for (const line of setup) await printed(line, 'pw');
  for (const line of ['queue list', 'cron list', 'cron trigger c', 'cron remove c', 'queue pause team-a']) {
    await refused(`${line} --user ann:pw`, 1, /permission denied/);
  }
  assert.match(await printed('queue list --prefix team- --user ann:pw'), /\nteam-a +1 /);
  const text = await until(
    async () => {
      const scraped = await (await fetch(`http://${served.address}/metrics`)).text();
      return scraped.includes('\ncoterie_queue_metrics_complete 1') ? scraped : undefined;
    },
    () => 'a complete scrape',
  );
  assert.match(text, /^coterie_queue_jobs\{state="waiting"\} 2$/m);
  assert.doesNotMatch(text, /secret|team/);
});
