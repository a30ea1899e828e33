import { printable } from '../../../kernel/text/printable.ts';
import { migrateCluster } from '../../../store/migrations/index.ts';
import type { Command } from '../../command.ts';
import { printResult } from '../../output/json.ts';

export const migrate: Command = {
  name: 'migrate',
  summary: 'Convert the data directories of a stopped 0.1 cluster to the current format',
  arguments: ['DIR'],
  more: 'DIR',
  flags: {},
  notes: `
Stop all members and bring their data directories to one machine. Pass all of the directories; a majority is
enough if the others are lost. Each directory is converted in place and keeps its old files in format-2/. Then
move the directories back and start the members as before. A single-member store migrates automatically when
it starts.

Example:

  $0 migrate ./coterie-data/a ./coterie-data/b ./coterie-data/c
`,
  async run(given, terminal) {
    const result = await migrateCluster([...new Set(given.from(0))]);
    const { migrated, absent, skipped } = result;
    const lines = [
      `migrated ${migrated.join(', ')}. Start the members as before; each directory keeps its old files in format-2/ until you delete them`,
      ...absent.map(
        (node) =>
          `no directory was given for ${node}: start it on an empty directory, and it will copy the data from the others`,
      ),
      ...skipped.map((directory) => `"${directory}" is unchanged: its member had been removed from the cluster`),
    ];
    return printResult(given, terminal, result, lines.map((line) => `${printable(line)}\n`).join(''));
  },
};
