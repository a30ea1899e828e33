/**
 * Runs the command line of the release in $RELEASE with group leaders that lose some commands before they log them, as a
 * network could. Transactions, splits and merges then stay at a known step, and everything on disk is still the release's
 * own work. $LOST lists the commands: `commit` for all groups, or `cede:2` for group 2.
 *
 * The paths and names are those of the latest release.
 */
import { join } from 'node:path';

const { RELEASE = '', LOST = '' } = process.env;
const lost = LOST.split(',');
const load = (path: string) => import(join(RELEASE, 'src', path));
const { GroupReplica } = await load('store/sharding/shard/replica.ts');
const { decodeEnvelope } = await load('store/sharding/messages.ts');
const { groupCommandV6 } = await load('store/sharding/formats/requests.ts');
const { batchLength, decodeBatch } = await load('store/sharding/formats/command-batch.ts');

const { onCommand } = GroupReplica.prototype;
GroupReplica.prototype.onCommand = function (command, leaderState) {
  const { body } = command;
  const commands = batchLength(body) > 0 ? decodeBatch(body) : [decodeEnvelope(groupCommandV6, body)];
  const isLost = ({ type }) => lost.includes(type) || lost.includes(`${type}:${this.machine.shard.group}`);
  if (!commands.some(isLost)) onCommand.call(this, command, leaderState);
};
await load('cli/main.ts');
