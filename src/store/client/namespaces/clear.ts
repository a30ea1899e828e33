/**
 * Empties a namespace with a series of small range deletes, because other writes wait for each. It keeps no progress in
 * the store: what is left is what a second call finds.
 *
 * The keys are deleted in order. An index's definition sorts before its rows, so an index that has lost rows is not ready.
 */
import { successor } from '../../api/span.ts';
import { type Bytes, describe } from '../kv/bytes.ts';
import { InvalidArgumentError } from '../kv/errors.ts';
import type { KeyValueStore } from '../kv/key-value-store.ts';
import type { OptionNames } from '../kv/options/unknown-options.ts';
import { unsupported } from '../kv/options/unsafe-options.ts';
import { scan } from '../kv/scan.ts';
import type { Store } from '../store.ts';

export type ClearOptions = NonNullable<Parameters<Store['clear']>[0]>;

const CLEAR_OPTIONS: OptionNames<ClearOptions> = { onProgress: true, signal: true };
const BATCH_KEYS_MAX = 64;

/** Resolves with the number of deleted keys. */
export async function clearNamespace(view: KeyValueStore, options: ClearOptions): Promise<number> {
  checkOptions(options);
  const { signal, onProgress } = options;
  const batch = { keysOnly: true, limit: BATCH_KEYS_MAX, pageSize: BATCH_KEYS_MAX, signal };
  let deleted = 0;
  let from: Bytes = '';
  for (;;) {
    const keys: Uint8Array[] = [];
    for await (const { key } of scan(view, { from }, batch)) keys.push(key);
    const [first, last] = [keys[0], keys.at(-1)];
    if (first === undefined || last === undefined) return deleted;
    from = successor(last);
    deleted += (await view.delete({ from: first, to: from }, { signal })).deleted;
    await onProgress?.({ deleted });
    if (keys.length < BATCH_KEYS_MAX) return deleted;
  }
}

/** Anything unknown may be meant to select keys, or to ask for a dry run. */
function checkOptions(options: ClearOptions): void {
  const advice = 'it deletes every key of the namespace, and takes only { onProgress, signal }';
  if (Object.prototype.toString.call(options) !== '[object Object]')
    throw unsupported('clear', describe(options), advice);
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(CLEAR_OPTIONS, name));
  if (unknown !== undefined) throw unsupported('clear', `"${unknown}"`, advice);
  if (options.onProgress !== undefined && typeof options.onProgress !== 'function')
    throw new InvalidArgumentError(`"onProgress" must be a function: got ${describe(options.onProgress)}`);
}
