import assert from 'node:assert/strict';
import { it } from 'node:test';
import { op, type Store } from '../../exports/coterie.ts';
import { sortableTimestamp } from '../recipes/names.ts';
import { steppedWorker } from '../recipes/queue/producer/debounce.fixture.ts';
import { readThroughput, ThroughputCounter } from '../recipes/queue/records/throughput.ts';
import { failJob, linkTo, type Reply } from './console.fixture.ts';
import { FAILED_LIMITS } from './failed-jobs.ts';
import { jobUrl, queueKeys } from './job-links.ts';
import { prefixSpan } from './key-scan.ts';
import { COMPLETED_LIMITS } from './pages/completed.ts';
import { respond } from './respond.ts';

type Visit = (target: string | undefined, method?: string, text?: string) => Promise<Reply>;

/** Returns the target of the first form with this button. */
function formOf({ markup }: Reply, label: string): string | undefined {
  return new RegExp(`action="([^"]*)"[^>]*><button>${label}<`).exec(markup)?.[1]?.replaceAll('&amp;', '&');
}

/** The queue and job pages on every kind of store. Part of `consoleTests`. */
export function queueTests(getStore: () => Store, visit: Visit): void {
  /** Stores failed jobs without an index, as 0.3 does. Every third has a group, and so a key in the second range. */
  const storeFailed = (name: string, errors: readonly string[], first = 0): Promise<unknown> => {
    const keys = queueKeys(name);
    const success = errors.flatMap((error, index) => {
      const at = first + index;
      const progress = { attempts: 1, error, ...(at % 3 === 2 && { group: 'g' }) };
      return [op.put(keys.body(`j${at}`), '0'), keys.put('failed', sortableTimestamp(1e15 + at), `j${at}`, progress)];
    });
    return getStore().commit({ success });
  };

  it('the console shows, pauses, drains and resumes one group', async () => {
    const queue = getStore().queue('tenants');
    const group = 'a/ü&b';
    await queue.addMany(Array.from({ length: 30 }, (_, value) => ({ value, group, id: `own-${value}` })));
    await queue.addMany([{ value: 0, group: 'a', id: 'foreign' }, { value: 0 }]);
    const address = `group?${new URLSearchParams({ name: 'tenants', group })}`;
    const page = await visit(address);
    assert.match(page.text, /waiting 30.*own-0.*own-24/s);
    assert.doesNotMatch(page.text, /foreign|own-25/);
    assert.match((await visit(linkTo(page, 'Next page →'))).text, /own-25.*own-29/s);

    const pause = formOf(page, 'Pause group');
    assert.match(String((await visit(pause, 'POST')).headers.location), /^group\?.*notice=pause-group/);
    assert.match((await visit('queue?name=tenants')).text, /1 paused group.*Paused groups: +a\/ü&/s);
    const drain = formOf(page, 'Drain group');
    for (const widened of [drain?.replace(/&group=[^&]*/, '&group='), drain?.replace('drain-group', 'drain')])
      assert.equal((await visit(widened, 'POST')).status, 400);
    assert.match(String((await visit(drain, 'POST')).headers.location), /jobs=30&notice=drain-group/);
    await visit(formOf(await visit(address), 'Resume group'), 'POST');
    assert.deepEqual([(await queue.counts()).waiting, await queue.isPaused({ group })], [2, false]);
  });

  it('the console changes a delayed job\'s delay, and "Run now" moves a delayed job to waiting', async () => {
    const store = getStore();
    const queue = store.queue('moved');
    const later = await queue.add(1, { debounceKey: 'k', delayMs: 3_600_000 });
    const other = await queue.add(2, { delayMs: 7_200_000 });
    const page = await visit(jobUrl('moved', later));
    assert.doesNotMatch(page.text, /group/);
    const move = /action="([^"]*change-delay[^"]*)"/.exec(page.markup)?.[1]?.replaceAll('&amp;', '&');
    assert.partialDeepStrictEqual(await visit(move, 'POST', '5'), { status: 400 });
    const viewer = { store, user: null, readable: null, allowWrites: false };
    const readOnly = await respond(viewer as never, 'GET', 'job', new URLSearchParams({ name: 'moved', id: later }));
    assert.doesNotMatch(String(readOnly.body), /Run now|Change delay/);
    assert.match(String((await visit(move, 'POST', '3h')).headers.location), /notice=change-delay/);
    assert.deepEqual(await Array.fromAsync(queue.list('delayed'), ({ id }) => id), [other, later]);

    const runNow = formOf(await visit('queue?name=moved&state=delayed'), 'Run now');
    assert.match(String((await visit(runNow, 'POST')).headers.location), /state=delayed.*notice=run-now/);
    assert.equal((await queue.get(other))?.state, 'waiting');
    assert.match(String((await visit(runNow, 'POST')).headers.location), /notice=unchanged/);
    await store.delete({ prefix: 'queue/moved/' });
  });

  it('the console lists the due time of a job that waits for its group', async () => {
    const store = getStore();
    await store.queue('blocked').addMany([0, 3_600_000].map((delayMs) => ({ value: 1, group: 'g', delayMs })));
    assert.equal((await visit('queue?name=blocked&state=waiting')).text.match(/· due /g)?.length, 1);
    await store.delete({ prefix: 'queue/blocked/' });
  });

  it('the console explains that retrying a failed debounced job deletes it if a newer value has run', async () => {
    const store = getStore();
    const queue = store.queue('superseded', { attempts: 1 });
    await using worker = steppedWorker(queue);
    const id = await queue.add(1, { debounceKey: 'k' });
    const running = await worker.next();
    const successor = await queue.add(2, { debounceKey: 'k' });
    running.fail(new Error('no'));
    (await worker.next()).finish();
    await queue.result(successor);
    const retried = await visit(formOf(await visit(jobUrl('superseded', id)), 'Retry'), 'POST');
    assert.equal(await queue.get(id), null);
    assert.match((await visit(String(retried.headers.location))).markup, /a failed job is deleted instead/);
    await worker[Symbol.asyncDispose]();
    await store.delete({ prefix: 'queue/superseded/' });
  });

  it("the console shows a queue's true state, and who holds its jobs", async () => {
    const store = getStore();
    const [queue, keys] = [store.queue('state'), queueKeys('state')];
    const shown = async (state = 'waiting'): Promise<string> => (await visit(`queue?name=state&state=${state}`)).text;
    await queue.add(1, { id: 'a', group: 'g' });
    assert.match(await shown(), /has 1 unfinished job and no worker\. state no worker .*No throughput is recorded/);
    await store.put(keys.worker('1f'), '');
    assert.match(await shown(), /state unknown /);
    await using lease = await store.lease(600);
    await store.put(keys.worker('1f'), '', { lease });
    assert.match(await shown(), /^ state waiting workers 1 /);
    await store.delete(keys.worker('1f'));

    const [started, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const worker = queue.work(async (job) => {
      await job.progress({ step: 2 });
      started.resolve();
      return finish.promise.then(() => ({ paid: true }));
    });
    try {
      await started.promise;
      const holder = `held by \\S+ pid ${store.clock.process.pid} `;
      assert.match(await shown('active'), new RegExp(`state running .*${holder}`));
      assert.match((await visit('job?name=state&id=a')).text, new RegExp(`Cancel .*${holder}.*Progress .*step`));
      finish.resolve();
      await queue.result('a');
      assert.match(await shown(), /state idle .* 1 completed ■ 0 failed .*Nothing is recorded before/);
      assert.match(
        (await visit('job?name=state&id=a')).text,
        /Added .*started .*Completed .*Result \{ \S+paid\S+ true \} Progress .* Value 1 /,
      );
    } finally {
      finish.resolve();
      await worker.close();
    }
    assert.match(await shown(), /^ state no worker /);
    await store.delete({ prefix: 'queue/state/' });
  });

  it('the console groups failed jobs, and a group action changes only the jobs that were shown', async (t) => {
    const store = getStore();
    const limits = { ...FAILED_LIMITS };
    t.after(() => Object.assign(FAILED_LIMITS, limits));
    const queue = store.queue('grouped');
    const errors = Array.from({ length: 30 }, (_, at) => (at % 5 === 0 ? `card ${at} declined` : `timeout ${at}`));
    await storeFailed('grouped', errors);
    const ids = ({ text }: Reply): string[] => text.match(/\bj\d+/g) ?? [];
    const all = await visit('queue?name=grouped');
    assert.match(all.text, / 24 timeout # .* 6 card # declined /);
    const newestFirst = errors.map((_, at) => `j${29 - at}`);
    assert.deepEqual([...ids(all), ...ids(await visit(linkTo(all, 'Older jobs')))], newestFirst);
    const cards = await visit(linkTo(all, 'card'));
    assert.deepEqual(ids(cards), ['j25', 'j20', 'j15', 'j10', 'j5', 'j0']);

    Object.assign(FAILED_LIMITS, { readJobs: 10, actionJobs: 12 });
    const partial = await visit('queue?name=grouped');
    assert.match(partial.text, /the newest 10 of 30 failed jobs.* 8\+ timeout # .* 2\+ card /);
    assert.deepEqual(ids(await visit(linkTo(partial, 'Count older'))), newestFirst.slice(10, 20));
    FAILED_LIMITS.readJobs = 1;
    assert.match((await visit('queue?name=grouped')).text, / 1\+ timeout # /, 'the group has other messages too');
    FAILED_LIMITS.readJobs = 10;
    await storeFailed('grouped', ['card 30 declined'], 30);
    const run = async (target: string | undefined): Promise<string> => {
      let reply = await visit(target, 'POST');
      assert.equal(reply.status, 200, 'one request does not examine all jobs');
      while (reply.status === 200) reply = await visit(formOf(reply, 'Continue'), 'POST');
      return (await visit(String(reply.headers['location']))).markup;
    };
    assert.match(await run(formOf(cards, 'Retry jobs with this error')), /Queued 6 jobs again/);
    assert.deepEqual(new Set(ids(await visit('queue?name=grouped&state=waiting'))), new Set(ids(cards)));
    assert.match(await run(formOf(all, 'Discard all 30')), /Deleted 24 jobs/);
    assert.deepEqual(await queue.counts(), { waiting: 6, delayed: 0, active: 0, failed: 1 });
    assert.match((await visit('job?name=grouped&id=j30')).text, /state failed .*card 30 declined/);
    assert.match((await visit('job?name=grouped&id=j1')).text, /state discarded .*timeout 1 /);
    assert.equal((await visit('action?do=discard-failed&name=grouped', 'POST')).status, 400);
    await store.delete({ prefix: 'queue/grouped/' });
  });

  it('the console drains in several requests, and leaves the jobs that were added after the page', async (t) => {
    const store = getStore();
    t.mock.property(FAILED_LIMITS, 'actionJobs', 150);
    const queue = store.queue('emptied');
    const add = () => queue.addMany([{ value: 1 }, { value: 2, delayMs: 3_600_000 }, { value: 3, group: 'g' }]);
    await add();
    const page = await visit('queue?name=emptied');
    assert.match(page.markup, /Remove 2 waiting jobs and 1 delayed job in the queue &quot;emptied&quot; /);
    await add();
    let reply = await visit(formOf(page, 'Drain'), 'POST');
    assert.equal(reply.status, 200);
    while (reply.status === 200) reply = await visit(formOf(reply, 'Continue'), 'POST');
    assert.match((await visit(String(reply.headers['location']))).markup, /Removed 3 jobs/);
    assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 1, active: 0, failed: 0 });
    assert.equal((await visit('action?do=drain&name=emptied', 'POST')).status, 400);
    await store.delete({ prefix: 'queue/emptied/' });
  });

  it('the console lists the latest completed jobs whatever their ids, or says that some may be missing', async (t) => {
    const store = getStore();
    const queue = store.queue('recent');
    const ids = await queue.addMany(Array.from({ length: 28 }, (_, at) => ({ value: at, id: `j${(at * 11) % 28}` })));
    await using worker = queue.work(({ value }) => value);
    await queue.result(String(ids.at(-1)));
    await worker.close();
    await queue.cancel(await queue.add(0, { id: 'j99' }));
    await store.put(queueKeys('recent').outcome('j98'), 'damaged');
    const shown = async () => (await visit('queue?name=recent&state=completed')).text.match(/\bj\d+|may be missing/g);
    const latest = ids.toReversed().slice(0, 25);
    assert.deepEqual(await shown(), latest);
    t.mock.property(COMPLETED_LIMITS, 'sortedKeys', 5);
    assert.equal((await shown())?.[0], 'may be missing');
    await store.delete({ prefix: 'queue/recent/' });
  });

  it('the console finds a job by any id, and acts on it', async () => {
    const store = getStore();
    const queue = store.queue('odd/ids');
    for (const id of ['a/b?c=d&e#f %2F+', ' ', 'line\nbreak', 'C:\\new', '😀'.repeat(5_000)]) {
      await queue.add(1, { id, delayMs: 3_600_000 });
      const page = await visit(jobUrl('odd/ids', id));
      assert.match(page.text, /state delayed .*Added .*Due /);
      const { headers } = await visit(formOf(page, 'Cancel'), 'POST');
      assert.match((await visit(String(headers['location']))).text, /state cancelled /);
    }
    assert.match((await visit('job?id=line%5Cnbreak')).text, /state cancelled queue odd\/ids /);
    assert.equal((await visit('job?name=odd/ids&id=none')).status, 404);
    await failJob(store, 'odd/ids', 'f', { to: 'ada' }, 'refused');
    assert.match((await visit('job?id=+f+')).text, /Retry Discard Error refused .*Added .*started .* pid .*Failed /);
    const viewer = { store, user: 'ada', readable: null, writable: [prefixSpan('queue/other/')], allowWrites: true };
    for (const path of ['queue', 'job']) {
      const { status, body } = await respond(viewer as never, 'GET', path, new URLSearchParams('name=odd/ids&id=f'));
      assert.deepEqual([status, String(body).includes('method="post"')], [200, false]);
    }
    await store.delete({ prefix: 'queue/odd' });
  });

  it('workers count their jobs by minute, and delete old counts', async () => {
    const store = getStore();
    const keys = queueKeys('counted');
    const nowMs = store.clock.date().getTime();
    const counter = new ThroughputCounter(keys, 'worker');
    const count = (kind: 'completed' | 'failed', jobs: number, minutesAgo: number): Promise<unknown> =>
      store.commit({ success: counter.count(kind, jobs, nowMs - minutesAgo * 60_000) });
    const known = async (length: number, keysMax = 100) =>
      (await readThroughput(store, keys, length, keysMax)).minutes.filter((each) => each !== null);
    await count('completed', 1, 70);
    assert.equal((await known(30)).length, 30, 'minutes without jobs are zero once counting has begun');
    for (const jobs of [3, 3, 4]) await count('completed', jobs, 5);
    await count('failed', 2, 4);
    assert.equal(await store.count({ prefix: keys.minutes }), 3);
    assert.deepEqual(
      (await known(30)).filter(({ completed, failed }) => completed + failed > 0),
      [
        { completed: 10, failed: 0 },
        { completed: 0, failed: 2 },
      ],
    );
    assert.deepEqual(
      (await known(30, 2))[0],
      { completed: 0, failed: 2 },
      'a minute that was read in part is left out',
    );
    await store.delete({ prefix: 'queue/counted/' });
  });

  it('a throughput chart shows idle minutes as zero, and sums counts that are spread over several counter keys', async () => {
    const store = getStore();
    const keys = queueKeys('striped');
    const nowMs = store.clock.date().getTime();
    const counter = new ThroughputCounter(keys, 'worker');
    await store.commit({ success: counter.count('completed', 1, nowMs - 70 * 60_000, 7) });
    for (const stripe of [3, 3, 12]) await store.commit({ success: counter.count('completed', 1, nowMs, stripe) });
    const { minutes } = await readThroughput(store, keys, 30, 100);
    assert.deepEqual(minutes[0], { completed: 0, failed: 0 });
    assert.deepEqual(minutes.map((minute) => minute?.completed).filter(Boolean), [3]);
    await store.delete({ prefix: 'queue/striped/' });
  });
}
