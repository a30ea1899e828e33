import type { OptionTypes } from '../../kernel/options.ts';
import { findNames, type QueueStatus, readQueueStatus } from '../api/calls/queue-stats.ts';
import type { ReadRanges } from '../api/calls/read-ranges.ts';
import { toBytes } from '../client/kv/bytes.ts';
import type { KeyValueStore } from '../client/kv/key-value-store.ts';
import { upperLimit } from '../client/kv/operations.ts';
import type { ReadOptions } from '../client/kv/options/call-options.ts';
import { checkOptions } from '../client/kv/options/check-options.ts';
import { type CronStatus, readCronStatus } from './cron/cron-admin.ts';

/** Options of `Store.queues` and `Store.crons`. */
export interface ListOptions extends ReadOptions {
  /**
   * Lists only names that start with this. The user then needs to read only `queue/PREFIX` or `cron/PREFIX`. Default:
   * all names.
   */
  readonly prefix?: string | undefined;
  /** Maximum number of results, at least 1. Default: no limit. */
  readonly limit?: number | undefined;
}

const LIST_OPTIONS: OptionTypes<ListOptions> = {
  prefix: 'string',
  limit: 'number',
  consistency: ['linearizable', 'stale'],
  signal: 'signal',
};

export function listQueues(store: KeyValueStore, options: ListOptions): Promise<QueueStatus[]> {
  const nowMs = (): number => store.clock.date().getTime();
  return list(store, 'queue', options, (name, call) => readQueueStatus(reader(store, call), name, nowMs));
}

export function listCrons(store: KeyValueStore, options: ListOptions): Promise<CronStatus[]> {
  return list(store, 'cron', options, (name, call) => readCronStatus(store, name, call));
}

async function list<Status extends { readonly name: string }>(
  store: KeyValueStore,
  kind: 'cron' | 'queue',
  options: ListOptions,
  readStatus: (name: string, call: ReadOptions) => Promise<Status | null>,
): Promise<Status[]> {
  checkOptions(`${kind}s()`, options, LIST_OPTIONS);
  const { prefix = '', signal, consistency = 'linearizable' } = options;
  toBytes(prefix, 'prefix');
  const limit = upperLimit(options.limit, 'limit') || Number.POSITIVE_INFINITY;
  const call = { signal, consistency };
  const found: Status[] = [];
  for await (const names of findNames(reader(store, call), kind, prefix)) {
    for (const status of await Promise.all(names.map((name) => readStatus(name, call)))) {
      if (status !== null && found.length < limit) found.push(status);
    }
    if (found.length === limit) break;
  }
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function reader(store: KeyValueStore, call: ReadOptions): ReadRanges {
  return async (ranges) => {
    const { results } = await store.commit({ success: ranges }, call);
    return results.filter((result) => result.type === 'get');
  };
}
