/** Recognizes errors that come from the limits of a process or its machine, and so say nothing about the stored data. */
import { isError } from '../../kernel/realms.ts';

const FREE_DESCRIPTORS =
  'There are no free file descriptors: close some files or sockets, or raise the limit (ulimit -n), and try again';
const FREE_SPACE = 'The disk is full: free some space, and try again';
const FREE_MEMORY = 'There is not enough memory: free some, or raise the limit, and try again';
export const GRANT_ACCESS: string =
  "Node's permission model (--permission) denies this. Under it, a store needs { shared: true }, an existing directory " +
  'with --allow-fs-read and --allow-fs-write, and --allow-addons, --allow-worker and --allow-net';
export const RUN_AS_OWNER = "Run as the user who owns the store's files, or give them to this user with chown -R";

const REMEDIES: ReadonlyMap<unknown, string> = new Map([
  ['EMFILE', FREE_DESCRIPTORS],
  ['ENFILE', FREE_DESCRIPTORS],
  ['ENOSPC', FREE_SPACE],
  ['EDQUOT', FREE_SPACE],
  ['EACCES', `${RUN_AS_OWNER}. For a new store, choose a directory that this user can write to`],
  ['EROFS', 'The file system is read-only: mount it for writing, or choose another directory'],
  ['ENOMEM', FREE_MEMORY],
  ['ERR_MEMORY_ALLOCATION_FAILED', FREE_MEMORY],
  ['ERR_WORKER_OUT_OF_MEMORY', FREE_MEMORY],
  ['ERR_WORKER_INIT_FAILED', 'No thread can start: raise the limits on file descriptors, threads and memory'],
  ['ERR_ACCESS_DENIED', GRANT_ACCESS],
  ['ERR_DLOPEN_DISABLED', 'Native addons are disabled: pass --allow-addons with --permission, and omit --no-addons'],
]);

/**
 * Returns the remedy if the error or one of its causes is a resource or permission limit. Returns null for any other
 * error.
 */
export function environmentRemedy(error: unknown): string | null {
  if (!isError(error)) return null;
  return REMEDIES.get('code' in error ? error.code : null) ?? environmentRemedy(error.cause);
}
