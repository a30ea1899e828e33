/**
 * The server's entry point, for `open()` and the command line. It leaves out the client listeners in `etcd.ts`, so that an
 * embedded store does not load them.
 */
export * from './api.ts';
export type { Occasion } from './closed-time/closed-time.ts';
export { goalOnRequest, watchParts } from './keyspace/watch-parts.ts';
export { prepareLocation, saveBackupAt } from './maintenance/backup-directory.ts';
export { BackupError, saveBackup, streamBackup } from './maintenance/backup-file.ts';
export { verifyStream } from './maintenance/backup-stream.ts';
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
