/**
 * User sessions with an idle timeout. Leases make the store expire them, whichever machine created them.
 *
 *     npm run -s example examples/sessions.ts [directory]
 */
import { type Lease, open } from 'coterie';

const IDLE_SECONDS = 2; // 1,800 in production
const LEASE_EVERY_MS = 500; // 60,000 in production, so that all sessions used within a minute share one lease

await using store = await open(process.argv[2] ?? './.coterie-data/sessions');
let lease: Lease | null = null;
let leasedAt = 0;

/** Creates a session, or resets its TTL. */
async function use(id: string, user: string): Promise<void> {
  if (lease === null || performance.now() - leasedAt > LEASE_EVERY_MS) {
    lease = await store.lease(IDLE_SECONDS, { keepAlive: false });
    leasedAt = performance.now();
  }
  await store.put(`sessions/${id}`, user, { lease });
}

await use('1', 'ada');
await use('2', 'grace');
let count = 0;
for await (const { type, kv, keyText } of store.watch({ prefix: 'sessions/' }, { initial: true })) {
  count += type === 'put' ? 1 : -1;
  console.log(kv === null ? `${keyText} has expired` : `${keyText} is ${kv.valueText}'s`);
  if (count === 0) break;
}
