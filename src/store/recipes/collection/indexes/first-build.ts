/**
 * Builds a unique index of a small collection for the first write that needs it.
 *
 * The build is an ordinary online build, outside the write's transaction, so busy writers cannot starve it. It changes the
 * definitions, which that transaction has read. So the transaction cannot commit, and runs again with the built index.
 */
import { IndexError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { asRecipe } from '../../../client/kv/transact/bodies.ts';
import type { EntryCodec } from '../entry-codec.ts';
import { IndexBuild } from './build.ts';
import type { IndexDefinitions } from './definitions.ts';
import type { IndexLayout } from './layout.ts';

const ENTRIES_MAX = 1_000;

/** Result of a build that a write triggered. An `IndexError` lists the problems that failed the build. */
export type FirstBuildOutcome = 'built' | 'tooLarge' | IndexError;

/** Builds the index unless the collection is too large. Concurrent writes through one store share a single build. */
export function buildIfSmall(
  store: KeyValueStore,
  codec: EntryCodec<unknown, unknown>,
  definitions: IndexDefinitions,
  index: IndexLayout,
): Promise<FirstBuildOutcome> {
  const { firstBuilds } = definitions.findings;
  const id = definitions.id + index.rowPrefix;
  const start = (): Promise<FirstBuildOutcome> =>
    build(store, codec, definitions, index).finally(() => firstBuilds.delete(id));
  const outcome = firstBuilds.get(id) ?? asRecipe(store, start);
  firstBuilds.set(id, outcome);
  return outcome;
}

async function build(
  store: KeyValueStore,
  codec: EntryCodec<unknown, unknown>,
  definitions: IndexDefinitions,
  index: IndexLayout,
): Promise<FirstBuildOutcome> {
  // Another build may have finished since the caller's snapshot.
  if (definitions.stateOf(index, await store.getMany(definitions.keys)) === 'ready') return 'built';
  const shape = { keysOnly: true, limit: ENTRIES_MAX + 1, pageSize: ENTRIES_MAX + 1 };
  let count = 0;
  for await (const _ of store.range({ prefix: codec.prefix }, shape)) count += 1;
  if (count > ENTRIES_MAX) return 'tooLarge';
  try {
    await new IndexBuild(store, codec, definitions, index.definition.name, {}, null).run();
    return 'built';
  } catch (error) {
    if (error instanceof IndexError && error.code === 'indexBuildFailed') return error;
    throw error;
  }
}
