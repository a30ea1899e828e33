/**
 * Runs the command line of the release in $RELEASE with group leaders that lose some commands before they log them, as a
 * network could. Transactions and splits then stay at a known step, and everything on disk is still the release's own work.
 * $LOST lists the commands: `commit` for all groups, or `cede:2` for group 2.
 */
import { join } from 'node:path';

const { RELEASE = '', LOST = '' } = process.env;
const lost = LOST.split(',');
const { GroupReplica } = await import(join(RELEASE, 'src/store/groups/group/replica.ts'));
const { unseal } = await import(join(RELEASE, 'src/store/groups/messages.ts'));

const { onOrder } = GroupReplica.prototype;
GroupReplica.prototype.onOrder = function (order, office) {
  const { type } = unseal(order.body);
  if (!lost.includes(type) && !lost.includes(`${type}:${this.machine.shard.group}`)) onOrder.call(this, order, office);
};
await import(join(RELEASE, 'src/cli/main.ts'));
