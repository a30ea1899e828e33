/**
 * A change feed that processes every change to the orders exactly once and in order, even after downtime. It stores its
 * position (a revision) in the same transaction as its result.
 *
 *     npm run -s example examples/change-feed.ts [directory]
 */
import { op, open } from 'coterie';

// No `keepHistory`: after any downtime, the feed needs the revisions that it has not processed yet.
await using store = await open(process.argv[2] ?? './.coterie-data/change-feed');
await using feed = await store.lock('revenue-feed'); // only one instance processes the feed at a time
const last = await store.get('revenue');
let { total, place } = last === null ? { total: 0, place: 0 } : (last.json() as { total: number; place: number });
console.log(`${total} so far`);

// Any client could write orders. This example adds two of its own.
await store.put(`orders/${process.pid}-1`, '30');
const { revision: end } = await store.put(`orders/${process.pid}-2`, '12');

for await (const { revision, kv } of store.watch({ prefix: 'orders/' }, { revision: place + 1 })) {
  total += Number(kv?.valueText ?? 0);
  place = revision;
  const { succeeded } = await store
    .txn()
    .if(feed.holds)
    .then(op.put('revenue', JSON.stringify({ total, place })))
    .commit();
  if (!succeeded) throw new Error('another instance handles the changes now');
  if (revision === end) break;
}
console.log(`${total} now`);
