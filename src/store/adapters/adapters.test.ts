import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { SessionData } from 'express-session';
import { open, type Store } from '../client/index.ts';
import { CoterieLevel } from './abstract-level.ts';
import { Expiry } from './expiry.ts';
import { CoterieSessions } from './express-session.ts';
import { KeyvCoterie } from './keyv.ts';
import { runCoordinator } from './node-cron.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

describe('on a store', () => {
  let store: Store;
  before(async () => {
    store = await open(':memory:');
  });
  after(() => store.close());

  it('keys that expire at about the same time share a lease, which lasts longer than they, and not much', async () => {
    const expiry = new Expiry(store);
    const granted = new Map<bigint, number>();
    for (let key = 0; key < 100; key += 1) {
      await expiry.write(30 * DAY_MS + key * 1_000, async (lease) => {
        granted.set(lease.id, lease.ttlSeconds * 1_000);
        assert.ok(!lease.signal.aborted);
        await store.put(`expiring/${key}`, '', { lease });
      });
    }
    assert.ok(granted.size <= 2, `${granted.size} leases`);
    for (const ttlMs of granted.values()) assert.ok(ttlMs > 30 * DAY_MS && ttlMs < 34 * DAY_MS, `${ttlMs} ms`);
    assert.equal(await store.count({ prefix: 'expiring/' }), 100);
  });

  it('who writes with a lease that is gone gets another', async () => {
    const leases: bigint[] = [];
    await new Expiry(store).write(DAY_MS, ({ id }) => {
      leases.push(id);
      return store.put('k', 'v', { lease: leases.length === 1 ? 7n : id });
    });
    assert.equal(new Set(leases).size, 2);
    assert.equal((await store.get('k'))?.lease, leases[1]);
  });

  it('a Keyv entry with a time has a lease, and one without has none', async () => {
    const entries = new KeyvCoterie(store);
    await entries.set('a:timed', 'v', 60_000);
    await entries.set('a:kept', 'w');
    assert.notEqual((await store.get('keyv/a:timed'))?.lease, 0n);
    assert.equal((await store.get('keyv/a:kept'))?.lease, 0n);
    assert.deepEqual(await listed(entries.iterator('a')), [
      ['a:kept', 'w'],
      ['a:timed', 'v'],
    ]);
  });

  it('one of several instances runs each firing of a task', async () => {
    const instances = [1, 2, 3].map(() => runCoordinator(store));
    for (const firing of ['clean-up:1', 'clean-up:2']) {
      const told = await Promise.all(instances.map((instance) => instance.shouldRun(firing, 1_000)));
      assert.deepEqual(told.sort(), [false, false, true]);
    }
  });

  it('sessions are kept, prolonged, listed and ended; one that was ended is not brought back', async () => {
    const sessions = new CoterieSessions(store);
    const get = (id: string) => call<SessionData | null>((done) => sessions.get(id, done));
    const session = (leftMs: number): SessionData => ({
      cookie: { originalMaxAge: DAY_MS, expires: new Date(Date.now() + leftMs) },
    });
    await call((done) => sessions.set('s', session(DAY_MS / 2), done));
    await call((done) => sessions.touch('s', session(DAY_MS / 2 + 1_000), done));
    const written = await store.get('sessions/s');
    await call((done) => sessions.touch('s', session(DAY_MS / 2 + 60_000), done));
    assert.equal((await store.get('sessions/s'))?.modRevision, written?.modRevision, 'too early to write');
    await call((done) => sessions.touch('s', session(DAY_MS), done));
    assert.notEqual((await store.get('sessions/s'))?.lease, written?.lease);
    assert.equal((await get('s'))?.cookie.originalMaxAge, DAY_MS);
    assert.equal(await call<number>((done) => sessions.length(done)), 1);
    assert.deepEqual(Object.keys((await call<object>((done) => sessions.all(done))) ?? {}), ['s']);
    await call((done) => sessions.destroy('s', done));
    await call((done) => sessions.touch('s', session(DAY_MS), done));
    assert.equal(await get('s'), null);
    await call((done) => sessions.set('late', session(-1), done));
    assert.equal(await get('late'), null);
  });

  it('a session ends at its deadline, whatever its lease does, and a row without a deadline stays valid', async (t) => {
    const sessions = new CoterieSessions(store, { prefix: 'timed/' });
    const startMs = Date.now();
    let passedMs = 0;
    t.mock.method(Date, 'now', () => startMs + passedMs);
    const session = () => ({ cookie: { originalMaxAge: DAY_MS, expires: new Date(Date.now() + DAY_MS) } });
    const ids = async () => Object.keys(await call((done) => sessions.all(done)));
    for (const id of ['touched', 'untouched']) await call((done) => sessions.set(id, session(), done));
    await store.put('timed/endless', JSON.stringify({ session: { cookie: {} } }));
    for (passedMs of [1_000, 2_000]) await call((done) => sessions.touch('touched', session(), done));
    passedMs = DAY_MS - 1;
    assert.deepEqual(await ids(), ['endless', 'touched', 'untouched']);
    passedMs = DAY_MS + 1_999;
    await call((done) => sessions.touch('untouched', session(), done));
    assert.equal(await call((done) => sessions.get('untouched', done)), null);
    assert.deepEqual(await ids(), ['endless', 'touched']);
    passedMs = 1.04 * DAY_MS;
    assert.equal(await call((done) => sessions.length(done)), 1);
  });

  it('a cache entry ends at its deadline, whatever its lease does, and one without a deadline stays valid', async (t) => {
    const entries = new KeyvCoterie(store, { prefix: 'cache/' });
    let nowMs = Date.now();
    t.mock.method(Date, 'now', () => nowMs);
    const ofKeyv = JSON.stringify({ value: 1, expires: nowMs + DAY_MS });
    const timed = { keyv: ofKeyv, otherDeadline: '{"expires":5}', plain: 'text\nmore' };
    const endless = { likeHeader: '\0expires:5\nx', likeKeyv: '{"expires":5}' };
    for (const [key, value] of Object.entries(timed)) await entries.set(key, value, DAY_MS);
    for (const [key, value] of Object.entries(endless)) await entries.set(key, value);
    await using lease = await store.lease(600);
    await store.put('cache/old', 'of 0.2', { lease });
    assert.equal((await store.get('cache/keyv')).valueText, ofKeyv, '0.2 can read it');
    nowMs += DAY_MS;
    assert.deepEqual(Object.fromEntries(await listed(entries.iterator())), { ...timed, ...endless, old: 'of 0.2' });
    nowMs += 1;
    assert.deepEqual(Object.fromEntries(await listed(entries.iterator())), { ...endless, old: 'of 0.2' });
    for (const key of Object.keys(timed)) assert.equal(await entries.get(key), undefined);
  });

  it('a batch of a Level database is one transaction, also a long one', async () => {
    await using db = new CoterieLevel<string, number>(store, { valueEncoding: 'json' });
    const entries = Array.from({ length: 1_000 }, (_, value) => ({ type: 'put' as const, key: `k${value}`, value }));
    await db.batch([...entries, { type: 'put', key: 'k7', value: -7 }]);
    assert.equal(await db.get('k7'), -7);
    assert.equal((await db.keys().all()).length, 1_000);
    const revisions = new Set((await listed(store.range({ prefix: 'level/' }))).map((kv) => kv.modRevision));
    assert.equal(revisions.size, 1);
  });
});

function call<T>(ask: (done: (error: unknown, result?: T) => void) => void): Promise<T | undefined> {
  return new Promise((resolve, reject) => ask((error, result) => (error ? reject(error) : resolve(result))));
}

async function listed<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}
