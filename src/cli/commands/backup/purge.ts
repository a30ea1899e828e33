import { printable } from '../../../kernel/text/printable.ts';
import { wholeNumber } from '../../arguments.ts';
import type { Command } from '../../command.ts';
import { STORE_FLAGS, withStore } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';

export const purge: Command = {
  name: 'purge',
  summary: "Erase what was deleted or overwritten by REVISION from all members' files",
  arguments: ['REVISION'],
  flags: {
    all: {
      help: 'Erase all history: use the latest revision, in place of REVISION',
      replacesArgument: 'to erase all history',
    },
    ...STORE_FLAGS,
  },
  notes: `
Discards the history through REVISION, and rewrites the files of one member at a time. The store serves meanwhile,
and current values are not affected. All members must be up, and have space for a copy of their data. If the
command fails, it names the members that it could not clean, and can be run again. Backups are not changed.

Example:

  $0 put users/ada ada@example.com && $0 del users/ada && $0 purge --all
`,
  async run(given, terminal) {
    const target = given.has('all')
      ? 'all'
      : wholeNumber(given.at(0), 'REVISION', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const { revision, boundaries } = await withStore(given, terminal, (store) => store.purge(target));
    const lines = [`purged through ${revision}`];
    if (boundaries.length > 0)
      lines.push('These keys stay as shard boundaries:', ...boundaries.map((key) => `  ${printable(key)}`));
    return printResult(given, terminal, { purged: revision, boundaries }, `${lines.join('\n')}\n`);
  },
};
