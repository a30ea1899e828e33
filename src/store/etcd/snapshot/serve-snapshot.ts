/** Answers the Snapshot call under `coterie etcd`: in etcd's format, except to `coterie backup`. */
import type { Log } from '../../../runtimes/host/log.ts';
import type { Users } from '../../machine/auth/users.ts';
import { OLD_USER_AGENT, streamBackup } from '../../server/maintenance/backup-file.ts';
import type { SnapshotWriter } from '../../server/services/maintenance.ts';
import { isOwnClient } from '../../server/services/user-agent.ts';
import { describePasswordLoss, usersNeedingPasswords } from './passwords.ts';
import { writeEtcdSnapshot } from './write-snapshot.ts';

export function etcdSnapshotWriter(onLog: Log): SnapshotWriter {
  const onUsers = (all: Users): void => {
    const users = usersNeedingPasswords(all);
    if (users.length > 0) onLog(describePasswordLoss(users), { level: 'warn', event: 'snapshotPasswords', users });
  };
  return async function* (member, { headers, signal }) {
    const userAgent = headers.get('user-agent') ?? '';
    if (userAgent === OLD_USER_AGENT) {
      onLog(
        `sends a backup in Coterie's format, because the user agent ${userAgent} is that of "coterie backup" before 0.4. ` +
          "Another program gets etcd's format by setting grpc.primary_user_agent",
        { level: 'warn', event: 'snapshotFormat' },
      );
    }
    if (isOwnClient(headers)) return yield* streamBackup(member, { headers });
    using state = await member.pin();
    const contents = { revision: state.revision, history: () => state.history(), takenAt: new Date().toISOString() };
    yield* writeEtcdSnapshot(contents, { signal, onUsers });
  };
}
