/**
 * A mail queue. Each mail is sent at least once, despite crashes. The record that it was sent commits in the same
 * transaction that removes it from the queue.
 *
 *     npm run -s example examples/queue.ts [directory]
 */
import { type Job, op, open } from 'coterie';

interface Mail {
  readonly to: string;
}

await using store = await open(process.argv[2] ?? './.coterie-data/queue');
const mail = store.queue<Mail>('mail', { attempts: 3, backoffMs: 50 });

await mail.add({ to: 'ada' }, { id: 'welcome-ada' });
await mail.add({ to: 'ada' }, { id: 'welcome-ada' }); // same id, so the job is deduplicated
await store
  .txn()
  .then(op.put('users/grace', 'new'), mail.adds({ to: 'grace' })) // the user and the job are added atomically
  .commit();
await mail.add({ to: 'nobody' });

const over = Promise.withResolvers<void>();
const send = async (job: Job<Mail>): Promise<void> => {
  if (job.value.to === 'nobody') throw new Error('no such address');
  console.log(`sending to ${job.value.to}`); // pass job.signal to slow calls: it aborts if the job is lost
  await job.done(op.put(`sent/${job.value.to}`, job.id));
};
await using _worker = mail.work(send, {
  // Without onError, each failed attempt is a process warning.
  onError: (_error, job) => {
    if (job?.attempt === 3) over.resolve();
  },
});
await over.promise;

for (let found = 0; found === 0;) {
  for await (const { value, attempts, error } of mail.list('failed')) {
    console.log(`failed after ${attempts} attempts: ${value.to}: ${error}`);
    found += 1;
  }
}
await mail.discard();
