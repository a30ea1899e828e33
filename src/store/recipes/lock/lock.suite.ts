import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { type Held, type KeyValue, op, type Store } from '../../../exports/coterie.ts';

/** The store that all tests of a suite share. */
export interface LockFixture {
  /** Returns a new client, which can be closed without affecting the others. */
  connect(): Store;
  tearDown(): Promise<void>;
}

/** Locks, semaphores and elections pass this suite on every kind of store. */
export function lockSuite(name: string, setUp: () => Promise<LockFixture>): void {
  describe(`${name}: locks and elections`, () => {
    let fixture: LockFixture;
    let store: Store;
    let other: Store;

    before(async () => {
      fixture = await setUp();
      store = fixture.connect();
      other = fixture.connect();
    });

    after(async () => {
      await store.close();
      await other.close();
      await fixture.tearDown();
    });

    /** Resolves when the wait queue for a name has the given length. */
    async function inLine(name: string, count: number): Promise<void> {
      while ((await store.count({ prefix: `${name}/` })) !== count) await setTimeout(5);
    }

    it('a lock has one holder at a time, in the order of arrival', async () => {
      const order: number[] = [];
      const tokens: number[] = [];
      let holders = 0;
      const waiting: Promise<void>[] = [];
      const work = async (lock: Held, n: number): Promise<void> => {
        holders += 1;
        assert.equal(holders, 1);
        order.push(n);
        tokens.push(lock.token);
        assert.equal(
          (
            await store
              .txn()
              .if(lock.holds)
              .then(op.put('holder', String(n)))
              .commit()
          ).succeeded,
          true,
        );
        assert.equal((await store.get('holder'))?.valueText, String(n));
        holders -= 1;
      };
      await store.lock('order', async () => {
        for (let n = 0; n < 5; n += 1) {
          waiting.push((n % 2 === 0 ? store : other).lock('order', (lock) => work(lock, n)));
          await inLine('order', n + 2);
        }
      });
      await Promise.all(waiting);
      assert.deepEqual(order, [0, 1, 2, 3, 4]);
      assert.deepEqual(
        tokens,
        tokens.toSorted((a, b) => a - b),
      );
    });

    it("a former lock holder's fenced writes fail, and its signal aborts", async () => {
      const late = await store.lock('late', { ttlSeconds: 4 });
      const aborted = once(late.signal, 'abort');
      const write = (lock: Held) =>
        store
          .txn()
          .if(lock.holds)
          .then(op.put('fenced', String(lock.token)))
          .commit();
      assert.equal((await write(late)).succeeded, true);
      await other.delete({ prefix: 'late/' }); // simulates an operator breaking the lock
      await using next = await other.lock('late');
      assert.ok(next.token > late.token);
      assert.equal((await write(next)).succeeded, true);
      assert.equal((await write(late)).succeeded, false);
      await aborted;
      assert.equal((await store.get('fenced'))?.valueText, String(next.token));
      assert.equal(next.signal.aborted, false);
    });

    it("a waiter gets the lock when the holder's lease expires, after the holder's signal has aborted", async () => {
      const mortal = fixture.connect();
      const held = await mortal.lock('mortal', { ttlSeconds: 4 });
      await mortal.close(); // stops renewing its lease
      await using next = await store.lock('mortal');
      assert.equal(held.signal.aborted, true);
      assert.ok(next.token > held.token);
    });

    it('ifAvailable returns null for a held lock, and a signal aborts a wait', async () => {
      const held = await store.lock('busy');
      assert.equal(await other.lock('busy', { ifAvailable: true }), null);
      assert.equal(await other.lock('busy', { ifAvailable: true }, () => assert.fail('ran without the lock')), null);
      const enough = new Error('enough');
      const impatient = new AbortController();
      const waiting = other.lock('busy', { signal: impatient.signal });
      const refused = assert.rejects(waiting, enough);
      await inLine('busy', 2);
      impatient.abort(enough);
      await refused;
      await inLine('busy', 1);
      await held.release();
      assert.equal(held.signal.aborted, true);
      await using free = await other.lock('busy', { ifAvailable: true });
      assert.ok(free !== null);
      assert.equal(await other.lock('idle', { ifAvailable: true }, () => 'ran'), 'ran');
    });

    it('a lock is released when its callback returns or throws', async () => {
      assert.equal(await store.lock('work', async () => 7), 7);
      const mistake = new Error('a mistake');
      const failing = store.lock('work', async () => {
        throw mistake;
      });
      await assert.rejects(failing, mistake);
      await inLine('work', 0);
    });

    it('a semaphore admits at most its number of permits', async () => {
      const seats = store.semaphore('seats', 2);
      const first = await seats.acquire();
      await using _second = await seats.acquire();
      assert.equal(await seats.acquire({ ifAvailable: true }), null);
      const third = other.semaphore('seats', 2).acquire();
      await inLine('seats', 3);
      await first.release();
      await (await third).release();
    });

    it('an election has one leader, which all clients can observe', async () => {
      const leaders = store.leaders('office')[Symbol.asyncIterator]();
      const next = async (): Promise<string | null> => {
        const { value } = (await leaders.next()) as { value: KeyValue | null };
        return value === null ? null : value.valueText;
      };
      assert.equal(await next(), null);
      const first = await store.elect('office', { value: 'a' });
      assert.equal(await next(), 'a');
      const winning = other.elect('office', { value: 'b' });
      await inLine('office', 2);
      await first.proclaim('a again');
      assert.equal(await next(), 'a again');
      await first.release();
      const second = await winning;
      assert.equal(await next(), 'b');
      await assert.rejects(first.proclaim('late'), { code: 'leaseLost' });
      assert.equal(second.signal.aborted, false);
      await second.release();
      assert.equal(await next(), null);
      await leaders.return?.();
    });

    /** Writes data keys below a name, some of which look like waiters, and more than one page of a scan. */
    async function putData(name: string, round: string): Promise<void> {
      const lease = await store.lease(600, { keepAlive: false });
      const keys = Array.from({ length: 20 }, (_, n) => `${name}/${round}${n}`);
      const lookalikes = [`${name}/1${round}`, `${name}/${round}/${lease.id.toString(16)}`];
      await store.commit({
        success: [...keys.map((key) => op.put(key, '1')), ...lookalikes.map((key) => op.put(key, '1', { lease }))],
      });
    }

    it("data keys below a lock's name neither hold the lock nor hide its holder", async () => {
      await putData('orders', 'a');
      const first = await store.lock('orders', { ifAvailable: true });
      assert.ok(first !== null);
      await putData('orders', 'b');
      assert.equal(await other.lock('orders', { ifAvailable: true }), null);
      const second = other.lock('orders');
      await inLine('orders', 46);
      await putData('orders', 'c');
      await first.release();
      await using _held = await second;
      assert.equal(await store.lock('orders', { ifAvailable: true }), null);
      await using nested = await store.lock('orders/a1', { ifAvailable: true });
      assert.notEqual(nested, null);
    });

    it("a semaphore counts only holders' keys, with lease ids in hexadecimal or decimal", async () => {
      await putData('desks', 'a');
      await using lease = await other.lease(60);
      await other.put(`desks/${lease.id}`, '', { lease });
      await putData('desks', 'b');
      await using second = await store.semaphore('desks', 2).acquire({ ifAvailable: true });
      assert.notEqual(second, null);
      await putData('desks', 'c');
      assert.equal(await store.semaphore('desks', 2).acquire({ ifAvailable: true }), null);
    });

    it('a data key is never reported as leader', async () => {
      await putData('office', 'a');
      const leaders = store.leaders('office')[Symbol.asyncIterator]();
      assert.equal((await leaders.next()).value, null);
      await putData('office', 'b');
      const term = await other.elect('office', { value: 'me' });
      assert.equal((await leaders.next()).value?.valueText, 'me');
      await term.release();
      assert.equal((await leaders.next()).value, null);
      await leaders.return?.();
    });

    it('a collection skips lock keys below its prefix', async () => {
      const users = store.collection('people/', {
        '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
      });
      const early = await store.lock('people/1');
      const { revision } = await store.put('people/7', '"ada"');
      await using lease = await store.lease(60);
      const own = lease.id.toString(16);
      await using _lock = await store.lock('people/2');
      await early.release();
      await users.put(own, 'named after its lease', { lease });
      const keysOf = async (options = {}) => (await Array.fromAsync(users.list(options))).map(({ key }) => key);
      assert.deepEqual(await keysOf(), ['7', own].sort());
      assert.deepEqual(await keysOf({ limit: 2 }), ['7', own].sort());
      assert.deepEqual(await keysOf({ limit: 2, sortBy: 'create' }), ['7', own]);
      const changed = [];
      for await (const { key } of users.watch({ revision })) if (changed.push(key) === 2) break;
      assert.deepEqual(changed, ['7', own]);
    });

    it('an invalid lock name or number is rejected with a descriptive error', async () => {
      await assert.rejects(store.lock(''), { code: 'invalidArgument' });
      assert.throws(() => store.semaphore('seats', 0), { code: 'invalidArgument' });
    });
  });
}
