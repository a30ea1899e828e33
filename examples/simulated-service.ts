/**
 * Tests your own service against a simulated cluster. Three instances hand out unique numbers while members and
 * instances crash, pause and are partitioned. Each seed gives a different, reproducible run in virtual time.
 *
 *     npm run -s example examples/simulated-service.ts             # passes: every number is unique
 *     npm run -s example examples/simulated-service.ts careless    # fails without fencing, and prints the seed
 *     npm run -s example examples/simulated-service.ts fenced 7    # runs one seed, and does not shrink a failure
 */
import assert from 'node:assert/strict';
import { op, type Store } from 'coterie';
import { simulate } from 'coterie/testing';

const isCareless = process.argv[2] === 'careless';
const seeds = process.argv[3] ? [Number(process.argv[3])] : Array.from({ length: 50 }, (_, index) => index + 1);

/** The service under test. It waits with `store.clock`, which is virtual in a simulation and real otherwise. */
async function nextNumber(store: Store): Promise<number> {
  return store.lock('numbers', { ttlSeconds: 2 }, async (lock) => {
    const number = Number((await store.get('last'))?.valueText ?? 0) + 1;
    await store.clock.wait(2_000 * store.clock.random()); // simulated work, during which the lock may be lost
    const write = store.txn().if(...(isCareless ? [] : [lock.holds]));
    const { succeeded } = await write.then(op.put('last', String(number))).commit();
    if (!succeeded) throw new Error('somebody else has the lock');
    return number;
  });
}

let given = 0;
for (const seed of seeds) {
  await simulate({ seed, ...(seeds.length === 1 && { shrink: false }) }, async ({ run, store }) => {
    const numbers: number[] = [];
    const serve = async (own: Store): Promise<void> => {
      while (store.clock.now() < 30_000) {
        await nextNumber(own).then(
          (number) => numbers.push(number),
          () => own.clock.wait(100), // calls can fail during faults, so wait and retry
        );
      }
    };
    await Promise.all(['service-1', 'service-2', 'service-3'].map((name) => run(name, serve)));
    assert.equal(new Set(numbers).size, numbers.length, 'a number was given out twice');
    given += numbers.length;
  });
}
console.log(`${given} numbers, none of them twice`);
