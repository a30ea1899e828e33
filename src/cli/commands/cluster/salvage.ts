import { printable } from '../../../kernel/text/printable.ts';
import { bytesToJson } from '../../../store/client/kv/bytes.ts';
import type { Command } from '../../command.ts';
import { pluralize } from '../../output/columns.ts';
import { printResult, printWarning } from '../../output/json.ts';

export const salvage: Command = {
  name: 'member salvage',
  summary: 'Copy the keys of a stopped or removed member into a new store',
  arguments: ['DIR', 'NEW_DIR'],
  flags: {},
  notes: `
DIR is the data directory of a stopped member, such as one that 'recover' or 'member force-new-cluster' has
removed. No other member is needed, and DIR is not changed. NEW_DIR becomes a single-member store with the
latest version of each key that the member had, to read with 'serve --data NEW_DIR', 'copy' or open().

The keys keep their revisions, and may include writes that were never acknowledged. Leases, TTLs, users and
history are left out. A node of a sharded store has only some of the shards, and the command lists the others.
If rows are damaged, the command lists the keys that may be outdated, deleted or missing in NEW_DIR.
NEW_DIR needs space for two copies of DIR while the command runs.

Example:

  $0 member salvage ./coterie-data/b ./salvaged
`,
  async run(given, terminal) {
    // Imported lazily, so that other commands do not load the storage engine.
    const admin = await import('../../../store/backup/restore/salvage/salvage.ts');
    const result = await admin.salvage(given.at(0), given.at(1));
    const { keys, revision, missingShards, uncertainKeys = [] } = result;
    if (missingShards.length > 0) {
      const what = `the keys of these shards are missing, because this node has no replica: ${missingShards.join(', ')}`;
      printWarning(given, terminal, `${what}. Salvage the other nodes too`);
    }
    if (result.uncertainKeys !== undefined)
      printWarning(
        given,
        terminal,
        'this member has damaged rows, so keys or whole shards may be missing. Salvage the other members too',
      );
    const text = `salvaged ${pluralize(keys, 'key')}, written up to revision ${revision}, into ${printable(given.at(1))}\n`;
    const heading =
      "rows are damaged, so these keys may be outdated, deleted or missing. Compare them with another member's:\n";
    const list = uncertainKeys.map((key) => `  ${printable(Buffer.from(key).toString())}\n`).join('');
    const json = { ...result, uncertainKeys: result.uncertainKeys?.map((key) => bytesToJson('key', key)) };
    return printResult(given, terminal, json, list === '' ? text : text + heading + list);
  },
};
