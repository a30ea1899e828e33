/**
 * A change feed that processes every change to the orders exactly once and in order, even after downtime. It stores its
 * position (a cursor) in the same transaction as its result.
 *
 *     npm run -s example examples/change-feed.ts [directory]
 */
import { op, open } from 'coterie';

// After any downtime, the feed needs the revisions that it has not processed yet.
await using store = await open(process.argv[2] ?? './.coterie-data/change-feed', { keepHistory: 'all' });
await using feed = await store.lock('revenue-feed'); // only one instance processes the feed at a time
const saved = (await store.get('total-revenue'))?.json<{ total: number; cursor: string }>();
let total = saved?.total ?? 0;
console.log(`${total} so far`);

// Any client could write orders. This example adds two in one transaction, so they share a revision.
const [first, last] = [`orders/${crypto.randomUUID()}`, `orders/${crypto.randomUUID()}`];
await store.commit({ success: [op.put(first, '30'), op.put(last, '12')] });

const start = saved === undefined ? { revision: 1 } : { after: saved.cursor };
for await (const { keyText, kv, cursor } of store.watch({ prefix: 'orders/' }, start)) {
  total += Number(kv?.valueText ?? 0);
  const { succeeded } = await store
    .txn()
    .if(feed.holds)
    .then(op.put('total-revenue', JSON.stringify({ total, cursor })))
    .commit();
  if (!succeeded) throw new Error('another instance handles the changes now');
  if (keyText === last) break;
}
console.log(`${total} now`);
