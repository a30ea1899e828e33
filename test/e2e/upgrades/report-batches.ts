/**
 * Runs this version's CLI, and writes a line to stderr when a batch of gets is first answered, because no status field
 * reports that.
 */
import { GetBatches } from '../../../src/store/sharding/router/get-batches.ts';

const { onReply } = GetBatches.prototype;
GetBatches.prototype.onReply = function (callId, from, reply, router) {
  onReply.call(this, callId, from, reply, router);
  if (!Array.isArray(reply) || reply.includes(null)) return;
  process.stderr.write('a batch of gets was answered\n');
  GetBatches.prototype.onReply = onReply;
};
await import('../../../src/cli/main.ts');
