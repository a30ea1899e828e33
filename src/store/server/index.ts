/**
 * The server's entry point, for `open()` and the command line. It leaves out the client listeners in `etcd.ts`, so that an
 * embedded store does not load them.
 */

export { prepareLocation, saveBackupAt } from '../backup/file/backup-directory.ts';
export { BackupError, saveBackup, streamBackup } from '../backup/file/backup-file.ts';
export { verifyStream } from '../backup/file/backup-stream.ts';
export * from './api.ts';
export type { Occasion } from './closed-time/closed-time.ts';
export { watchResponses } from './keyspace/watch-parts.ts';
export type { InstanceKind, MemberKind, SharedKind } from './member/kind.ts';
export type { RunningMember } from './member/member.ts';
export type { MemberOptions } from './member/options.ts';
export { startMember } from './member/start-member.ts';
export {
  LostDataError,
  RemovedAsCorruptError,
  RemovedAsLostError,
  salvageAdvice,
} from './membership/admission/errors.ts';
export type { MemberConsole } from './services/http/site.ts';
export { type Listener, type Server, type ServerOptions, type ServerParts, startServer } from './start.ts';
