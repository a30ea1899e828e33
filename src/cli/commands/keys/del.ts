import type { Command } from '../../command.ts';
import { DATA_FLAGS, HEX_FLAG, parseSelection, SELECTION_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { warnOfBypassedIndexes } from '../../output/index-warnings.ts';
import { printResult } from '../../output/json.ts';

export const del: Command = {
  name: 'del',
  summary: 'Delete a key or a range of keys',
  arguments: ['KEY'],
  flags: {
    ...SELECTION_FLAGS,
    prefix: { ...SELECTION_FLAGS.prefix, help: 'Select all keys that start with KEY' },
    all: {
      help: 'Delete every key of the store or of --namespace, in place of KEY',
      replacesArgument: 'to delete every key',
      excludes: ['prefix', 'range', 'hex'],
    },
    ...HEX_FLAG,
    ...DATA_FLAGS,
  },
  notes: `
Prints the number of keys deleted. Deleting no keys is not an error. It does not maintain the indexes of a
collection, and warns if it bypasses any.

KEY must not be empty, also with --prefix or --range, so that an unset variable cannot delete everything.
To delete every key, pass --all.

Example:

  $0 put old/1 x && $0 del old/ --prefix
`,
  async run(given, terminal) {
    const keys = given.has('all') ? null : parseSelection(given);
    const { deleted, revision } = await withNamespace(given, terminal, async (store) => {
      const result = await store.delete(keys ?? { all: true });
      if (result.deleted > 0) await warnOfBypassedIndexes(given, terminal, store, [keys ?? { prefix: '' }]);
      return result;
    });
    return printResult(given, terminal, { deleted, revision }, `deleted ${deleted}\n`);
  },
};
