/**
 * Runs this version's command line, and writes a line to stderr when a replica of a shard or of the lease group learns
 * the cluster's format, and when a batch of gets is first answered. No status shows either.
 */
import { GetBatches } from '../../../src/store/sharding/router/get-batches.ts';
import { GroupReplica } from '../../../src/store/sharding/shard/replica.ts';

const { onMessage } = GroupReplica.prototype;
GroupReplica.prototype.onMessage = function (from, message) {
  onMessage.call(this, from, message);
  if (message.type !== 'clusterFormat') return;
  process.stderr.write(`group ${this.machine.shard.group} has format ${this.machine.clusterFormat}\n`);
};

const { onReply } = GetBatches.prototype;
GetBatches.prototype.onReply = function (callId, from, reply, router) {
  onReply.call(this, callId, from, reply, router);
  if (!Array.isArray(reply) || reply.includes(null)) return;
  process.stderr.write('a batch of gets was answered\n');
  GetBatches.prototype.onReply = onReply;
};
await import('../../../src/cli/main.ts');
