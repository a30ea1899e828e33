import { formatBytes } from '../../../kernel/size.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { argumentWords, quotedCommand, shellLine } from '../../../runtimes/host/shell/words.ts';
import type { Overview } from '../../../store/sharding/placement/messages.ts';
import { type Command, CommandFailure } from '../../command.ts';
import { withShards } from '../../flags/shards-access.ts';
import { ENDPOINT_FLAGS } from '../../flags/store-access.ts';
import { pluralize } from '../../output/columns.ts';
import { printResult } from '../../output/json.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';

export const drain: Command = {
  name: 'drain',
  summary: 'Move all replicas off a node of a sharded store, and remove the node',
  arguments: ['NODE'],
  flags: { cancel: { help: 'Cancel the drain, if the node has not been removed yet' }, ...ENDPOINT_FLAGS },
  notes: `
Waits until the node can be shut down. After Ctrl-C, the drain continues in the background. Also use this
command to remove a node that is permanently lost. A restart needs no drain: a node transfers its leaderships
when it stops.

Example:

  $0 drain d
`,
  run: (given, terminal) =>
    withShards(given, terminal, async (store) => {
      const node = given.at(0);
      const suggest = new SuggestedCommands(given);
      if ((await store.show()).version === 0)
        throw new CommandFailure(
          'the store is not sharded, so there is nothing to drain; to remove the member, run ' +
            quotedCommand(suggest.client(shellLine(['member', 'remove', ...argumentWords([node])]))),
        );
      await store.change({ type: given.has('cancel') ? 'undrain' : 'drain', node });
      if (given.has('cancel'))
        return printResult(given, terminal, { node, drained: false }, `${printable(node)} stays\n`);
      await store.avoid(node);
      await store.waitFor((overview) => progressOf(node, overview, suggest));
      return printResult(
        given,
        terminal,
        { node, drained: true },
        `${printable(node)} is drained and removed from the cluster: it can be shut down\n`,
      );
    }),
};

function progressOf(node: string, { nodes, groups, settings }: Overview, suggest: SuggestedCommands): string | null {
  const view = nodes.find((one) => one.node === node);
  if (view === undefined) return null;
  if (!view.isDraining) throw new CommandFailure(`the drain of ${node} was cancelled by another client`);
  if (settings.movesMax === 0)
    throw new CommandFailure(
      `${node} cannot drain while replica moves are disabled: to allow 8 at a time, run ${quotedCommand(suggest.client('shards set --moves 8'))}`,
    );
  const held = groups.filter(({ replicas }) => replicas.includes(node));
  if (held.length === 0) return `${node} holds no more replicas and is leaving the core group`;
  return `${node} still holds ${pluralize(held.length, 'replica')}, ${formatBytes(held.reduce((sum, { bytes }) => sum + bytes, 0))}`;
}
