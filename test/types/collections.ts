/** `npm run types` checks this file. It is never run. */
import type { Collection, Store, Transaction } from 'coterie';
import { z } from 'zod';

const Ticket = z.object({
  code: z.string().nullish(),
  status: z.enum(['open', 'closed']).default('open'),
  at: z.coerce.date(),
  owner: z.object({ id: z.number() }).optional(),
  tags: z.array(z.string()),
  get parent() {
    return Ticket.optional();
  },
});

export async function indexesAreTypedFromTheSchema(store: Store, tx: Transaction): Promise<void> {
  const tickets = store.collection('tickets/', Ticket, {
    indexes: { code: { fields: ['code'], unique: true }, owner: { fields: ['owner.id', 'status', 'at'] } },
  });
  const [code, owner] = [tickets.index('code'), tickets.in(tx).index('owner')];
  tickets satisfies Collection<z.input<typeof Ticket>, z.output<typeof Ticket>>;
  (await code.get('a'))?.value.at satisfies Date | undefined;
  await code.get({ code: 'a' }, { consistency: 'stale' });
  await code.page({ prefix: 'a', cursor: null });
  await owner.page({ from: 1, limit: undefined });
  await owner.count({ where: { 'owner.id': 1 }, prefix: 'o' });
  owner.list({ where: { 'owner.id': 1, status: 'open' }, to: new Date() });
  await store
    .collection('any/', z.any(), { indexes: { a: { fields: ['a.b'], unique: true } } })
    .index('a')
    .get(1);
  const Either = z.union([z.object({ a: z.string() }), z.object({ b: z.boolean() })]);
  await store
    .collection('either/', Either, { indexes: { b: { fields: ['b'] } } })
    .index('b')
    .count({ where: { b: true } });
  const loose = store.collection('loose/', z.looseObject({ a: z.string() }), {
    indexes: { a: { fields: ['a'], unique: true } },
  });
  await loose.index('a').get('a');

  // @ts-expect-error: no such field
  store.collection('tickets/', Ticket, { indexes: { a: { fields: ['owner.name'] } } });
  // @ts-expect-error: an array cannot be indexed
  store.collection('tickets/', Ticket, { indexes: { a: { fields: ['tags'] } } });
  // @ts-expect-error: no such index
  tickets.index('other');
  // @ts-expect-error: no indexes
  store.collection('tickets/', Ticket).index('code');
  // @ts-expect-error: the code is a string
  await code.get(1);
  // @ts-expect-error: null is not indexed
  await code.get(null);
  // @ts-expect-error: the index is not unique
  await owner.get({ 'owner.id': 1, status: 'open', at: new Date() });
  // @ts-expect-error: the first field is missing
  await owner.page({ where: { status: 'open' } });
  // @ts-expect-error: the second field is missing
  await owner.page({ where: { 'owner.id': 1, at: new Date() } });
  // @ts-expect-error: no such status
  await owner.page({ where: { 'owner.id': 1, status: 'new' } });
  // @ts-expect-error: no such field
  await owner.page({ where: { 'owner.id': 1, state: 'open' } });
  // @ts-expect-error: the bound is a date
  await owner.page({ where: { 'owner.id': 1, status: 'open' }, from: 1 });
}
