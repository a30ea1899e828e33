/**
 * A distributed cron job. Every instance of a service runs this program against the same store, and each run executes
 * on one of them. This one runs every second and exits after three runs; '0 3 * * *' would run daily at 03:00.
 *
 *     coterie up                    # in another terminal
 *     npm run -s example examples/cron.ts [endpoints]
 */
import { connect, op } from 'coterie';

await using store = connect(process.argv[2] ?? '127.0.0.1:2379,127.0.0.1:12379,127.0.0.1:22379');
const enough = Promise.withResolvers<void>();
let runs = 0;
await using _cleanup = await store.cron('cleanup', '* * * * * *', async (run) => {
  runs += 1;
  console.log(`run ${runs}`);
  // The write commits atomically with the run's completion, so it happens once even if another instance takes the run
  // over.
  await run.done(op.put('cleaned', run.at.toISOString()));
  if (runs === 3) enough.resolve();
});
await enough.promise;
