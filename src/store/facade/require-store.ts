import { isObject } from '../../kernel/is-object.ts';
import { describe } from '../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';

/** Checks that an adapter's first argument is a store, because other adapters take a URL or an options object there. */
export function requireStore(store: unknown): void {
  if (isObject(store) && typeof store['commit'] === 'function') return;
  throw new InvalidArgumentError(
    `store must be the awaited result of open() or connect(), or a namespace of it: got ${describe(store)}`,
  );
}
