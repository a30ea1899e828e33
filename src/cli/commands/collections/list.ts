import {
  type IndexedCollection,
  listCollections,
  readCollection,
} from '../../../store/recipes/collection/indexes/catalog.ts';
import type { StoredIndex } from '../../../store/recipes/collection/indexes/stored-index.ts';
import { type Command, EXIT } from '../../command.ts';
import { missingSlashHint } from '../../flags/collection-access.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { printWarning } from '../../output/json.ts';
import { printListing } from '../../output/listing.ts';

export const list: Command = {
  name: 'collection list',
  summary: 'List the collections that have indexes, and the state of each index',
  arguments: [],
  optional: 'PREFIX',
  flags: DATA_FLAGS,
  notes: `
Prints one line for each index. Its state is ready, building or dropped. An index is building until a build in
your program has succeeded. The store has no record of a collection without indexes, so those are not listed.

With PREFIX, lists only that collection, and needs no permission on the indexes of others.

Example:

  $0 collection list
`,
  async run(given, terminal) {
    const [prefix] = given.from(0);
    const collections = await withNamespace(given, terminal, async (store) => {
      if (prefix === undefined) return await listCollections(store);
      const collection = await readCollection(store, prefix);
      const hint = collection.indexes.length === 0 ? await missingSlashHint(store, prefix) : null;
      if (hint !== null) printWarning(given, terminal, hint);
      return [collection];
    });
    await printListing(given, terminal, collections.flatMap(indexesOf), {
      header: ['COLLECTION', 'INDEX', 'FIELDS', 'KIND', 'STATE'],
      toRow: (index) => [index.collection, index.name, index.fields.join(', '), kindOf(index), index.state],
      whenEmpty: prefix === undefined ? 'no collection has indexes' : `'${prefix}' has no indexes`,
    });
    const errors = collections.flatMap(({ error }) => error ?? []);
    for (const { message } of errors) printWarning(given, terminal, message);
    return errors.length === 0 ? EXIT.ok : EXIT.failed;
  },
};

type ListedIndex = Pick<StoredIndex, 'name' | 'fields' | 'unique' | 'arrayField' | 'includeMissing' | 'state'> & {
  readonly collection: string;
};

function indexesOf({ prefix, indexes }: IndexedCollection): ListedIndex[] {
  return indexes.map(({ definition: { name, fields, unique, arrayField, includeMissing, state } }) => ({
    collection: prefix,
    name,
    fields,
    unique,
    ...(arrayField !== undefined && { arrayField }),
    ...(includeMissing !== undefined && { includeMissing }),
    state,
  }));
}

function kindOf({ unique, arrayField, includeMissing }: ListedIndex): string {
  const traits = [
    ...(unique ? ['unique'] : []),
    ...(arrayField === undefined ? [] : [`array of ${arrayField}`]),
    ...(includeMissing ? ['includes missing'] : []),
  ];
  return traits.join(', ') || '-';
}
