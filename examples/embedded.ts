/**
 * An embedded store: it needs no server or port, and its data persists between runs.
 *
 *     npm run -s example examples/embedded.ts [directory]
 */
import { compare, op, open } from 'coterie';

const directory = process.argv[2] ?? './.coterie-data/example';

await using store = await open(directory);

// A counter that is safe with concurrent writers: read, then compare-and-swap, and retry on conflict.
for (let counted = false; !counted;) {
  const seen = await store.get('runs');
  const { succeeded } = await store
    .txn()
    .if(compare.modRevision('runs').equals(seen?.modRevision ?? 0))
    .then(op.put('runs', String(Number(seen?.valueText ?? 0) + 1)))
    .commit();
  counted = succeeded;
}
console.log(`run number ${(await store.get('runs'))?.valueText}`);

// Every write gets a revision, and earlier revisions stay readable until they are compacted.
const { revision } = await store.put('jobs/1', 'write');
await store.put('jobs/2', 'read');
await store.put('jobs/1', 'done');
for await (const { keyText, valueText } of store.range({ prefix: 'jobs/' })) console.log(`${keyText}: ${valueText}`);
console.log(`at revision ${revision}, jobs/1 was '${(await store.get('jobs/1', { revision }))?.valueText}'`);
