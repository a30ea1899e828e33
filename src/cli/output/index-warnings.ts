/** Warns of writes to raw keys that bypass the indexes of a collection. */
import { INDEXES_PREFIX } from '../../store/api/index-keys.ts';
import { toText } from '../../store/client/kv/bytes.ts';
import { isCoterieError } from '../../store/client/kv/is-coterie-error.ts';
import { type Selection, toKeyRange } from '../../store/client/kv/selection.ts';
import type { Namespace } from '../../store/facade/store.ts';
import { findCollections, type IndexedCollection } from '../../store/recipes/collection/indexes/catalog.ts';
import type { Arguments } from '../arguments.ts';
import { collectionCommand } from '../flags/collection-access.ts';
import type { Terminal } from '../terminal.ts';
import { printWarning } from './json.ts';

/**
 * Timeout for finding index definitions. They may be in another shard than the written key, and that shard may be down.
 */
const SEARCH_TIMEOUT_MS = 3_000;

/**
 * Warns if a successful raw write has bypassed a collection's indexes. It only reads, and silently skips collections
 * that it cannot read because of permissions or a timeout.
 */
export async function warnOfBypassedIndexes(
  given: Arguments,
  terminal: Terminal,
  store: Namespace,
  written: readonly Selection[],
): Promise<void> {
  if (written.some((keys) => toText(toKeyRange(keys).key).includes(INDEXES_PREFIX))) {
    const problem = `the keys below ${INDEXES_PREFIX} belong to indexes, so lookups may now miss entries`;
    const verify = collectionCommand(given, 'verify', 'PREFIX');
    printWarning(given, terminal, `${problem}. To check the collection, run: ${verify}`);
  }
  const warnings = new Set<string>();
  const signal = AbortSignal.timeout(SEARCH_TIMEOUT_MS);
  try {
    for (const keys of written)
      for (const collection of await findCollections(store, keys, { signal })) warnings.add(warning(given, collection));
  } catch (error) {
    if (!signal.aborted && !isCoterieError(error)) throw error;
  }
  for (const message of warnings) printWarning(given, terminal, message);
}

function warning(given: Arguments, { namespace, prefix, indexes }: IndexedCollection): string {
  const names = indexes
    .filter(({ definition }) => definition.state !== 'dropped')
    .map(({ definition }) => definition.name);
  const list = names.length === 0 ? '' : ` (${names.join(', ')})`;
  const problem = `this write bypasses the indexes of the collection '${namespace}${prefix}'${list}`;
  return `${problem}. To bring them up to date, run: ${collectionCommand(given, 'repair', prefix, namespace)}`;
}
