import type { Command } from '../../command.ts';
import { DATA_FLAGS, HEX_FLAG, parseSelection, SELECTION_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { warnOfBypassedIndexes } from '../../output/index-warnings.ts';
import { printResult } from '../../output/json.ts';

export const del: Command = {
  name: 'del',
  summary: 'Delete a key or a range of keys',
  arguments: ['KEY'],
  flags: { ...SELECTION_FLAGS, ...HEX_FLAG, ...DATA_FLAGS },
  notes: `
Prints the number of keys deleted. Deleting no keys is not an error. It does not maintain the indexes of a
collection, and warns if it bypasses any.

Example:

  $0 put old/1 x && $0 del old/ --prefix
`,
  async run(given, terminal) {
    const keys = parseSelection(given);
    const { deleted, revision } = await withNamespace(given, terminal, async (store) => {
      const result = await store.delete(keys);
      if (result.deleted > 0) await warnOfBypassedIndexes(given, terminal, store, [keys]);
      return result;
    });
    return printResult(given, terminal, { deleted, revision }, `deleted ${deleted}\n`);
  },
};
