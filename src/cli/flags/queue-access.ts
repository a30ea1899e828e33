import { namePrefix } from '../../store/api/queue-keys.ts';
import type { Selection } from '../../store/client/kv/selection.ts';
import type { Namespace } from '../../store/facade/store.ts';
import type { Queue, QueueOptions } from '../../store/recipes/queue/queue.ts';
import type { Arguments } from '../arguments.ts';
import { UsageError } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { DAY_MS, type DurationRule, SECOND_MS } from '../values/duration.ts';
import type { DirectoryOptions } from './directory-access.ts';
import { withNamespace } from './store-access.ts';

/** Allowed range of a timeout or deadline flag. A number without a unit is in seconds. */
export const TIMEOUT: DurationRule = { bareMs: SECOND_MS, minMs: 1, maxMs: 24 * DAY_MS };

/** Returns the queue option for `--dead-letter`. */
export function parseDeadLetter(given: Arguments): QueueOptions {
  const deadLetter = given.text('dead-letter');
  if (deadLetter === undefined) return {};
  if (deadLetter !== given.at(0)) return { deadLetter };
  throw new UsageError(`--dead-letter must be the name of another queue: got '${deadLetter}'`);
}

/** Selects all keys of the queue that the first argument names. */
export function queueKeys(given: Arguments): Selection {
  return { prefix: namePrefix('queue', given.at(0)) };
}

/** Connects to the store, and runs `use` on the queue that the first argument names. */
export function withQueue<R>(
  given: Arguments,
  terminal: Terminal,
  use: (queue: Queue<unknown>, store: Namespace) => Promise<R>,
  { needsOwner = false, ...options }: QueueOptions & Pick<DirectoryOptions, 'needsOwner'> = {},
): Promise<R> {
  return withNamespace(given, terminal, (store) => use(store.queue(given.at(0), options), store), { needsOwner });
}
