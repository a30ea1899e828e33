/**
 * Plain programs, which must behave on the working tree as they do on the last two releases. Each returns its outcomes by
 * name: errors, final values and events. A program uses only what the older release offers, and only keys of its own.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { OpenOptions, Store } from '../../src/exports/coterie.ts';

export const MODES = ['embedded', 'shared', 'connected'] as const;
export type Mode = (typeof MODES)[number];
export type Outcomes = Record<string, unknown>;

export interface Context {
  readonly mode: Mode;
  /** Opens the store, or connects to it. It is closed after the program. A connection takes only `timeoutMs`. */
  open(options?: OpenOptions): Promise<Store>;
  /** Moves the clock on at once, as synchronous work does. */
  work(ms: number): void;
  /** Moves the clock on while the store's timers run. */
  wait(ms: number): Promise<void>;
  /** Lets no write complete until the function that it resolves with is called. */
  stall(store: Store): Promise<() => void>;
}

const times = <T>(count: number, each: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => each(at));
const textOf = async (store: Store, key: string) => (await store.get(key))?.valueText ?? null;

/** Counts the calls that succeed as `ok`, and the others by their error's code. */
async function tally(calls: readonly Promise<unknown>[]): Promise<Record<string, number>> {
  const counts = {};
  for (const result of await Promise.allSettled(calls)) {
    const name = result.status === 'fulfilled' ? 'ok' : codeOf(result.reason);
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

function codeOf({ name, code }): string {
  return typeof code === 'string' ? code : name;
}

/** Makes 2,000 calls at once, and works on the results as they arrive. */
function burst({ work }: Context, workMs: number, call: (at: number) => Promise<unknown>) {
  return tally(times(2_000, (at) => call(at).then(() => at % 100 === 0 && work(workMs / 20))));
}

export const PROGRAMS: Record<string, (context: Context) => Promise<Outcomes>> = {
  async 'bursts of reads that are followed by work'(context) {
    const store = await context.open();
    await store.put('reads', 'value');
    // Replies from a socket arrive over several turns, so there the work must fit into the timeout.
    const workMs = context.mode === 'connected' ? 3_000 : 8_000;
    const read = () => burst(context, workMs, () => store.get('reads'));
    return { first: await read(), second: await read() };
  },

  async 'calls that cannot do what they say'(context) {
    const store = await context.open();
    const outcome = (call: () => Promise<unknown>) => Promise.try(call).then(() => 'ok', codeOf);
    const view = store.namespace('arguments/');
    await using _held = await store.lock('arguments-lock');
    return {
      unknownOption: await outcome(() => view.put('key', 'value', { ttl: 60 })),
      undefinedCondition: await outcome(() => view.put('key', 'value', { if: undefined })),
      undefinedOption: await outcome(() => view.put('key', 'value', { ttlMs: undefined })),
      noLimit: await outcome(() => Array.fromAsync(view.range({ prefix: '' }, { limit: 0 }))),
      emptyPrefix: await outcome(() => view.delete({ prefix: '' })),
      takenLock: await store.lock('arguments-lock', { ifAvailable: true }, () => 'ran'),
    };
  },

  async 'bursts of writes that are followed by work'(context) {
    const store = await context.open();
    const write = () => burst(context, 2_000, (at) => store.put(`writes/${at}`, 'value'));
    return { first: await write(), second: await write(), stored: await store.count({ prefix: 'writes/' }) };
  },

  async 'writes that are not awaited'({ open }) {
    const store = await open();
    const { revision } = await store.put('order/start', '');
    const calls = times(30, (at) => {
      if (at % 3 === 0) return store.put('order/key', 'x'.repeat(at % 2 === 0 ? 100_000 : at));
      return at % 3 === 1 ? store.increment('order/counter') : store.delete('order/key');
    });
    const errors = await tally(calls);
    await store.put('order/end', '');
    const events: string[] = [];
    for await (const { type, keyText, kv } of store.watch({ prefix: 'order/' }, { revision: revision + 1 })) {
      if (keyText === 'order/end') break;
      events.push(`${type} ${keyText} ${kv?.value.length ?? ''}`);
    }
    return { errors, events, key: await textOf(store, 'order/key'), counter: await textOf(store, 'order/counter') };
  },

  async 'more large writes at once than the leader queues for its clients'({ mode, open }) {
    const store = await open({ memory: '64MiB' });
    const others = mode === 'shared' ? [await open(), await open()] : [store, store];
    const value = new Uint8Array(1e6);
    const errors = await tally([
      ...others.flatMap((other) => times(8, () => other.put('other large', value))),
      ...times(8, () => store.put('large', value)),
      store.delete('large'),
    ]);
    return { errors, exists: (await store.get('large')) !== null };
  },

  async 'a burst of writes on a disk that stalls for most of the timeout'({ open, stall, wait }) {
    const store = await open();
    const resume = await stall(store);
    const errors = tally(times(8_000, (at) => store.put(`stalled/${at}`, 'value')));
    await wait(4_600);
    resume();
    return { errors: await errors, stored: await store.count({ prefix: 'stalled/' }) };
  },

  async "a put and a delete behind another caller's writes, which it aborts during a stall"({ open, stall, wait }) {
    const store = await open();
    const resume = await stall(store);
    const abort = new AbortController();
    const aborted = tally(times(1_500, () => store.put('abort/other', 'value', { signal: abort.signal })));
    await wait(300);
    const errors = tally([store.put('abort/key', 'value'), store.delete('abort/key')]);
    await wait(3_000);
    abort.abort();
    await nextTurn();
    resume();
    return { aborted: await aborted, errors: await errors, value: await textOf(store, 'abort/key') };
  },

  async 'a watch that is followed by a put, behind many reads'(context) {
    const store = await context.open();
    await store.put('watch/read', 'value');
    await burst(context, 3_000, () => store.get('watch/read'));
    const reads = tally(times(2_000, () => store.get('watch/read')));
    const changes = store.watch('watch/key')[Symbol.asyncIterator]();
    let isSeen = false;
    const first = changes.next().finally(() => {
      isSeen = true;
    });
    await store.put('watch/key', 'first');
    while (!isSeen) await store.put('watch/key', 'later');
    const event = (await first).value.kv.valueText;
    await changes.return();
    return { event, reads: await reads };
  },

  async 'a short and a long timeout in a stall'({ open, stall, wait }) {
    const putDuringStall = async (timeoutMs: number, stallMs: number) => {
      const store = await open({ timeoutMs });
      const resume = await stall(store);
      const errors = tally([store.put('timeout', 'value')]);
      await wait(stallMs);
      resume();
      return errors.finally(() => store.close());
    };
    return { short: await putDuringStall(2_000, 2_500), long: await putDuringStall(60_000, 10_000) };
  },

  async 'a bulk update of entries that another program has formatted'({ open }) {
    const store = await open();
    await store.put('formatted/a', '{ "a": 1 }');
    const anything = {
      '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
    } as const;
    const changed = await store.collection('formatted/', anything).updateMany({ all: true }, (value) => value);
    return { changed, text: await textOf(store, 'formatted/a') };
  },

  async 'a delete and an update with a filter that excludes the entry'({ open }) {
    const store = await open();
    const anything = {
      '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
    } as const;
    const entries = store.collection('filtered/', anything);
    for (const key of ['a', 'b', 'c']) await entries.put(key, 'old');
    const options = { filter: () => false };
    return {
      calls: await tally([entries.delete('a', options), entries.update('b', () => 'new', options)]),
      values: [await textOf(store, 'filtered/a'), await textOf(store, 'filtered/b')],
      withoutFunction: await tally([entries.delete('c', { filter: undefined })]),
    };
  },

  async 'a pause of a group, and a list with a limit'({ open }) {
    const queue = (await open()).queue('grouped');
    await queue.addMany([{ value: 1 }, { value: 2, group: 'ada' }]);
    return {
      listed: (await Array.fromAsync(queue.list('waiting', { limit: 1 }))).length,
      pause: await tally([queue.pause({ group: 'ada' })]),
      isPaused: await queue.isPaused(),
      resume: await tally([queue.resume({ group: 'ada' })]),
    };
  },

  async 'fields of its own on a job and on the status of a queue'({ open }) {
    const store = await open();
    const queue = store.queue('own-fields');
    const id = await queue.add('value', { delayMs: 3_600_000 });
    const assign = (result: object, name: string) =>
      Promise.try(() => {
        result[name] = 'mine';
        return [result, { ...result }, JSON.parse(JSON.stringify(result))].map((form) => form[name]);
      }).catch(codeOf);
    const [status] = await store.queues({ prefix: 'own-fields' });
    return { job: await assign(await queue.get(id), 'dueAt'), queue: await assign(status, 'oldestDueMs') };
  },

  async 'calls that fail'({ open }) {
    const store = await open();
    await store.put('errors/text', 'text');
    const attempt = (call: () => Promise<unknown>) => Promise.try(call).then(() => 'ok', codeOf);
    const outcomes = {
      emptyKey: await attempt(() => store.put('', 'value')),
      tooLarge: await attempt(() => store.put('errors/large', new Uint8Array(2e6))),
      notANumber: await attempt(() => store.increment('errors/text')),
      outOfBounds: await attempt(() => store.transact((tx) => tx.add('errors/stock', -1, { min: 0 }))),
      futureRevision: await attempt(() => store.get('errors/text', { revision: 1e9 })),
      aborted: await attempt(() => store.put('errors/aborted', 'value', { signal: AbortSignal.abort() })),
      stored: await store.count({ prefix: 'errors/' }),
    };
    await store.close();
    return { ...outcomes, closed: await attempt(() => store.get('errors/text')) };
  },
};
