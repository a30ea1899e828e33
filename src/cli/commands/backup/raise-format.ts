import { AdminError } from '../../../store/admin/errors.ts';
import { formatService, type RaisedFormat } from '../../../store/api/format_pb.ts';
import type { RemoteBackend } from '../../../store/client/backends/remote.ts';
import { connectBackend } from '../../../store/client/connection.ts';
import { RefusedError } from '../../../store/client/kv/errors.ts';
import type { Command } from '../../command.ts';
import { STORE_FLAGS, withTarget } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';

const WITH_DEADLINES = 'From now on, a key with a TTL ends on time, and uses no lease.';
const WITHOUT_DEADLINES =
  "Keys with a TTL still use leases: the store is sharded, or runs under 'coterie etcd', " +
  "or has leases whose IDs in 'lease list' begin with 8020. In the last case, deadlines begin once those have ended.";

export const raiseFormat: Command = {
  name: 'raise-format',
  summary: 'Raise the data format of a store that an earlier release created, with no way back',
  arguments: [],
  flags: STORE_FLAGS,
  notes: `
At format 12, a key with a TTL ends on time, and uses none of the store's leases. There is no way back: 0.10 refuses
the store's directories, so take a backup first. The store keeps as much history as before.

All members must be up, and run 0.11. For an embedded store, stop all processes that use the directory, and give
--data.

Example:

  $0 raise-format
`,
  async run(given, terminal) {
    const raised = await withTarget(
      given,
      terminal,
      {},
      {
        directory(backend) {
          // Another process that shares the directory might run 0.10, and could not become its owner once the format is
          // raised.
          if (backend.isOwner) return raise(backend.grpc);
          throw new AdminError('the format was not raised: first stop all processes that share the directory');
        },
        async server(endpoints, access) {
          const backend = connectBackend(endpoints, access);
          return await raise(backend).finally(() => backend.close());
        },
      },
    );
    const lines = [
      `The store has format ${raised.format}. There is no way back to 0.10.`,
      raised.hasDeadlines ? WITH_DEADLINES : WITHOUT_DEADLINES,
      'The retention of its history is unchanged.',
    ];
    return printResult(given, terminal, raised, `${lines.join('\n')}\n`);
  },
};

async function raise(backend: RemoteBackend): Promise<RaisedFormat> {
  try {
    return await backend.requestIdempotent(formatService.raise, {});
  } catch (error) {
    if (!(error instanceof RefusedError && error.code === 'malformedRequest')) throw error;
    throw new AdminError('the format was not raised: the member that was asked does not run Coterie 0.11 or later');
  }
}
