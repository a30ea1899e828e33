import { printable } from '../../../kernel/text/printable.ts';
import { isQuarantined } from '../../../store/sharding/core/corrupt-alarms.ts';
import { wholeNumber } from '../../arguments.ts';
import { type Command, CommandFailure } from '../../command.ts';
import { withShards } from '../../flags/shards-access.ts';
import { ENDPOINT_FLAGS } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';

export const discard: Command = {
  name: 'shards discard',
  summary: 'Delete the quarantined replica of GROUP on NODE',
  arguments: ['GROUP', 'NODE'],
  flags: ENDPOINT_FLAGS,
  notes: `
A quarantined replica differs from its group's majority, and may be the only correct copy. Read it with
'member salvage' first. Discarding it clears its CORRUPT alarm, and lets the node host new replicas again.

Example:

  $0 shards discard 2 c
`,
  run(given, terminal) {
    const [group, node] = [wholeNumber(given.at(0), 'GROUP', { min: 0, max: Number.MAX_SAFE_INTEGER }), given.at(1)];
    return withShards(given, terminal, async (store) => {
      const { quarantined = [] } = (await store.show()).nodes.find((view) => view.node === node) ?? {};
      const replica = `replica of group ${group} on ${printable(node)}`;
      if (!isQuarantined(quarantined, group))
        throw new CommandFailure(`'coterie shards' lists no quarantined ${replica}`);
      await store.change({ type: 'discard', group, node });
      return printResult(given, terminal, { group, node }, `discarded the ${replica}\n`);
    });
  },
};
