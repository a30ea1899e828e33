/** `npm run types` checks this file. It is never run. */
import type { Queue, QueueOptions, Store, Transaction } from 'coterie';
import { z } from 'zod';

const Invoice = z.object({
  cents: z.number(),
  currency: z.string().default('EUR'),
  lines: z.string().transform(Number),
});

export async function aSchemaTypesProducersAndHandlers(store: Store, tx: Transaction): Promise<void> {
  const invoices = store.queue('invoices', { schema: Invoice, attempts: 3 });
  const value = { cents: 1, lines: '2' };
  await invoices.add(value);
  await invoices.addMany([{ value }]);
  invoices.adds(value);
  invoices.in(tx).add(value) satisfies string;
  // @ts-expect-error: producers add the schema's input
  await invoices.add({ cents: 1, lines: 2 });
  invoices.work((job) => job.value satisfies { currency: string; lines: number });

  const typed = store.queue<z.output<typeof Invoice>, boolean, z.input<typeof Invoice>>('i', { schema: Invoice });
  (await typed.result(await typed.add(value))) satisfies boolean;
  store.queue<string, number>('names', { schema: z.string() }) satisfies Queue<string, number>;
  // @ts-expect-error: the schema has another type
  store.queue<number>('names', { schema: z.string() });
}

export async function aQueueNeedsNoSchema(store: Store, options: QueueOptions): Promise<Queue<string>> {
  await store.queue('any', options).add(1);
  await store.queue<string>('names', options).add('ada');
  return store.queue('names', options);
}

export async function failedJobsAreSelected(queue: Queue<string>, id?: string, signal?: AbortSignal): Promise<void> {
  await Promise.all([queue.retry(), queue.retry({ signal }), queue.discard('id', { signal })]);
  // @ts-expect-error: an unset id must not select all jobs
  await queue.discard(id);
}
