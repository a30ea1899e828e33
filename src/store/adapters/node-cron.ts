import type { OptionTypes } from '../../kernel/options.ts';
import { compare, op } from '../client/kv/operations.ts';
import { checkOptions } from '../client/kv/options/check-options.ts';
import { ttlOrForever } from '../client/kv/ttl.ts';
import { requireStore } from '../facade/require-store.ts';
import type { Namespace } from '../facade/store.ts';

/**
 * Minimum TTL of the key that records that an instance has claimed a scheduled run. An instance whose clock is behind
 * by less than this still finds the key, and does not repeat the run.
 */
const CLAIM_TTL_MS_MIN = 60 * 60 * 1_000;

/** The interface that node-cron calls before it runs a `distributed` task. */
export interface RunCoordinator {
  /** @param key  the task's name and scheduled time */
  shouldRun(key: string, ttlMs: number): Promise<boolean>;
}

export interface RunCoordinatorOptions {
  /** Prefix for all keys. Default: `cron/`. */
  readonly prefix?: string | undefined;
}

const OPTIONS: OptionTypes<RunCoordinatorOptions> = { prefix: 'string' };

/**
 * Returns a node-cron run coordinator. Each scheduled run executes on one instance: the first to claim it.
 *
 * @example
 * ```ts
 * cron.setRunCoordinator(runCoordinator(store));
 * cron.schedule('0 3 * * *', cleanUp, { name: 'clean-up', distributed: true });
 * ```
 */
export function runCoordinator(store: Namespace, options: RunCoordinatorOptions = {}): RunCoordinator {
  requireStore(store);
  checkOptions('runCoordinator()', options, OPTIONS);
  const { prefix = 'cron/' } = options;
  return {
    async shouldRun(key, ttlMs) {
      const claim = op.put(prefix + key, '', { ttlMs: ttlOrForever(Math.max(ttlMs, CLAIM_TTL_MS_MIN)) });
      const isFirst = compare.version(prefix + key).equals(0);
      return (await store.commit({ compares: [isFirst], success: [claim] })).succeeded;
    },
  };
}
