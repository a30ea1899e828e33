import { printable } from '../../../kernel/text/printable.ts';
import { forceNewCluster as recover, TlsProbeError } from '../../../store/admin/force-new-cluster.ts';
import { LONG_REVISION } from '../../../store/admin/start-revision.ts';
import { type Command, CommandFailure } from '../../command.ts';
import { warnOfStartRevision } from '../../flags/start-revision.ts';
import { parseConnectOptions } from '../../flags/store-access.ts';
import { TLS_FLAGS } from '../../flags/tls.ts';
import { printResult } from '../../output/json.ts';

export const forceNewCluster: Command = {
  name: 'member force-new-cluster',
  summary: 'Recover from permanent loss of quorum by making one member a new cluster',
  arguments: ['DIR'],
  flags: TLS_FLAGS,
  notes: `
DIR is the data directory of a stopped member. That member becomes the only member of a new cluster and keeps
its data. Acknowledged writes that it had not received are lost, so choose the surviving member with the
highest revision. Members of the old cluster cannot rejoin. The command refuses to run while another member
responds. For a sharded store, see 'recover'.

The revision jumps above any that the old cluster has issued, so fencing tokens keep rising, and the history is
compacted, so watchers read again. If the command is interrupted, run it again.

Members that are only cut off from this machine may still have a quorum, and two clusters would then accept
writes. Check on their own machines that they have stopped.

A backup may hold writes that the member lacks. So before you start the member, compare the revision from
before the jump, which this command prints, with the latest one in 'restore DESTINATION --list'. If the backup's
is higher, restore it instead. Otherwise hand a continuous backup over with 'backup DESTINATION --take-over', or
it refuses the new cluster.

Example:

  $0 member force-new-cluster ./coterie-data/c
`,
  async run(given, terminal) {
    const cluster = await recover(given.at(0), parseConnectOptions(given, terminal.env)).catch((error: unknown) => {
      if (!(error instanceof TlsProbeError)) throw error;
      throw new CommandFailure(
        `${error.message}. Pass --ca, --cert and --key, or stop the process that listens on that address`,
      );
    });
    const { name, revision, startRevision, lost } = cluster;
    warnOfStartRevision(given, terminal, startRevision, { isLongExpected: revision >= LONG_REVISION });
    const text =
      `${printable(name)} is the only member of a new cluster, at revision ${revision}; ${printable(lost.join(' and '))} cannot rejoin.\n` +
      `Its history is compacted, and new writes and fencing tokens continue above ${startRevision}.\n` +
      `If the store has a continuous backup with a revision above ${revision}, restore that instead, or those writes are lost. To see:\n` +
      `  coterie restore DESTINATION --list\n` +
      "Otherwise start the member as before, and add members with 'serve --join' on empty directories.\n" +
      'A continuous backup refuses the new cluster until you then hand it over:\n' +
      `  coterie backup DESTINATION --take-over --endpoints HOST:PORT\n`;
    return printResult(given, terminal, cluster, text);
  },
};
