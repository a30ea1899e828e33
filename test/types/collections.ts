/** `npm run types` checks this file. It is never run. */
import type {
  Collection,
  CollectionIndex,
  FieldPath,
  IndexDefinition,
  StandardSchema,
  Store,
  Transaction,
} from 'coterie';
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
  // @ts-expect-error: an array needs arrayField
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

export async function arraysAndMissingValuesAreTyped(store: Store): Promise<void> {
  const tickets = store.collection('tickets/', Ticket, {
    indexes: {
      tag: { fields: ['status', 'tags', 'at'], arrayField: 'tags' },
      parentTag: { fields: ['parent.tags'], arrayField: 'parent.tags', includeMissing: true },
      code: { fields: ['code', 'at'], includeMissing: true },
      sparse: { fields: ['status', 'code'], unique: true, includeMissing: false },
    },
  });
  const [tag, code] = [tickets.index('tag'), tickets.index('code')];
  await tag.page({ where: { status: 'open', tags: 'a' }, from: new Date() });
  await tickets.index('parentTag').count({ where: { 'parent.tags': null } });
  await code.page({ where: { code: null }, to: new Date() });
  await code.page({ prefix: 'a' });
  await store
    .collection('any/', z.any(), { indexes: { a: { fields: ['a', 'b'], arrayField: 'a' } } })
    .index('a')
    .page({ where: { a: 1 } });

  // @ts-expect-error: the query must give an element
  await tag.page({ where: { status: 'open' } });
  // @ts-expect-error: one element, not an array
  await tag.page({ where: { status: 'open', tags: ['a'] } });
  // @ts-expect-error: the elements are strings
  await tag.page({ where: { status: 'open', tags: 1 } });
  // @ts-expect-error: null needs includeMissing
  await tag.page({ where: { status: 'open', tags: null } });
  // @ts-expect-error: undefined may be a mistake
  await code.page({ where: { code: undefined } });
  // @ts-expect-error: the code is no array
  store.collection('tickets/', Ticket, { indexes: { a: { fields: ['code'], arrayField: 'code' } } });
  // @ts-expect-error: a second array
  store.collection('tickets/', Ticket, { indexes: { a: { fields: ['tags', 'parent.tags'], arrayField: 'tags' } } });
  // @ts-expect-error: an index on an array cannot be unique
  store.collection('tickets/', Ticket, { indexes: { a: { fields: ['tags'], arrayField: 'tags', unique: true } } });
  const Order = z.object({ lines: z.array(z.object({ sku: z.string() })) });
  // @ts-expect-error: the elements are objects
  store.collection('orders/', Order, { indexes: { a: { fields: ['lines'], arrayField: 'lines' } } });
}

interface DescribedIndex<T> extends IndexDefinition<T> {
  readonly description?: string;
}

export async function programsOfRelease05Compile(store: Store): Promise<void> {
  const Event = z.object({ name: z.string(), at: z.string().transform((text) => new Date(text)) });
  type Event = z.output<typeof Event>;
  const described: DescribedIndex<Event> = { fields: ['name'], unique: Math.random() < 0.5 };
  described.fields[0] satisfies FieldPath<Event, []>;
  await store.collection('events/', Event, { indexes: { described } }).index('described').page({ limit: 1 });

  function open<Input, Output, const Indexes extends Record<string, IndexDefinition<Output>>>(
    schema: StandardSchema<Input, Output>,
    indexes: Indexes,
  ): Collection<Input, Output, Indexes> {
    return store.collection('events/', schema, { indexes });
  }
  const nextPage = <T, Definition>(index: CollectionIndex<T, Definition>, cursor: string) => index.page({ cursor });
  const indexes = { name: { fields: ['name'] } } as const satisfies Record<string, IndexDefinition<Event>>;
  const index: CollectionIndex<Event, typeof indexes.name> = open(Event, indexes).index('name');
  await nextPage(index, '');
}

export async function filtersAreTypedFromTheSchema(store: Store, tx: Transaction): Promise<void> {
  const tickets = store.collection('tickets/', Ticket, { indexes: { status: { fields: ['status'] } } });
  const where = { status: 'open' } as const;
  tickets.list({ filter: (ticket, key) => ticket.at.getTime() > key.length });
  await tickets.in(tx).page({ filter: (ticket) => ticket.code });
  await tickets.index('status').count({ where, filter: async (ticket) => ticket.tags.includes('a') });
  await tickets.index('status').deleteMany({ where, filter: (ticket) => ticket.code?.startsWith('a') });
  await tickets.updateMany({ filter: async (ticket) => ticket.status === 'open' }, (ticket) => ticket);
  // @ts-expect-error: a filter gets the value, and not the entry
  await tickets.count({ filter: (entry) => entry.value.status === 'open' });
  // @ts-expect-error: the filter of a bulk call returns a boolean
  await tickets.deleteMany({ filter: (ticket) => ticket.tags });
  // @ts-expect-error: a watch has no filter
  tickets.watch({ filter: () => true });
}

export async function theRecommendedSchemaOfATimeIsTyped(store: Store, tx: Transaction): Promise<void> {
  const Time = z.union([z.date(), z.iso.datetime({ offset: true })]).pipe(z.coerce.date());
  const Booking = z.object({ room: z.string(), at: Time, ends: Time.optional(), reminders: z.array(Time).default([]) });
  const bookings = store.collection('bookings/', Booking, {
    indexes: {
      at: { fields: ['at'] },
      slot: { fields: ['room', 'at'], unique: true },
      reminder: { fields: ['reminders'], arrayField: 'reminders' },
    },
  });
  const [at, now, text] = [bookings.index('at'), new Date(), '2030-01-01T12:00:00+02:00'];
  await bookings.put('a', { room: 'r', at: now });
  await bookings.put('a', { room: 'r', at: text, reminders: [now, text] });
  (await bookings.get('a'))?.value.at satisfies Date | undefined;
  await bookings.update('a', (old) => (old === null ? { room: 'r', at: now } : { ...old, room: 's' }));
  await at.updateMany({ from: now }, (old) => ({ ...old, ends: text }));
  await at.deleteMany({ to: now });
  await at.page({ from: text, to: '2031-01-01' });
  await at.count({ prefix: '2030-01' });
  await bookings.in(tx).index('slot').get({ room: 'r', at: now });
  await bookings.index('slot').get({ room: 'r', at: text });
  await bookings.index('reminder').page({ where: { reminders: now } });

  // @ts-expect-error: null is no time
  await bookings.put('a', { room: 'r', at: null });
  // @ts-expect-error: a number is no time
  await at.page({ to: Date.now() });
  // @ts-expect-error: the room is no time
  await bookings.index('slot').get({ room: 1, at: now });
}
