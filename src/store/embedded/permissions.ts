/** Explains what `open()` lacks under Node's permission model (`node --permission`), before anything is created. */
import { existsSync, fsyncSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { DataPath } from '../../runtimes/host/directory/data-path.ts';
import { findPrivateSocket } from '../../runtimes/host/directory/private-socket.ts';
import { isError, syncDirectory } from '../../runtimes/host/disk.ts';
import { shellLine } from '../../runtimes/host/shell/words.ts';
import { DirectoryError } from '../client/kv/errors.ts';
import type { MemberKind } from '../server/index.ts';

/** The kinds of member that `open()` starts. */
export type OpenedKind = Exclude<MemberKind['type'], 'server' | 'offline'>;
type Scope = 'fs.read' | 'fs.write' | 'addon' | 'worker' | 'net';

const NO_DESCRIPTOR = 2 ** 31 - 1;
const NO_FSYNC = 'This version of Node disables fsync under --permission, and has no flag for it';

/** @throws DirectoryError */
export async function checkPermissions(directory: DataPath, kind: OpenedKind): Promise<void> {
  const missing = scopesOf(directory, kind).filter((scope) => !isGranted(scope, directory));
  const remedies: string[] = [];
  if (missing.length > 0) remedies.push(`Add ${missing.map((scope) => flagOf(scope, directory)).join(' ')}`);
  if (missing.includes('fs.read')) remedies.push('If the directory is new, create it first');
  if (kind === 'embedded' && isDenied(() => fsyncSync(NO_DESCRIPTOR)))
    remedies.push(`${NO_FSYNC}: pass { shared: true }, which runs the store in a worker thread, or omit --permission`);
  if (remedies.length === 0 && kind !== 'instance' && !(await canCreate(directory.path)))
    remedies.push('It may not create the directory durably: create it first');
  if (remedies.length === 0) return;
  const problem = `cannot open "${directory.name}", because Node's permission model (--permission) restricts this process`;
  throw new DirectoryError('directoryUnusable', [problem, ...remedies].join('. '));
}

/** Returns what the calling thread needs. Node does not restrict the file system for the worker threads that it allows. */
function scopesOf({ path }: DataPath, kind: OpenedKind): Scope[] {
  switch (kind) {
    case 'instance':
      return ['fs.read', 'addon', 'worker'];
    case 'embedded':
      return ['fs.read', 'fs.write', 'addon', 'worker'];
    case 'shared':
      return findPrivateSocket(path) === null
        ? ['fs.read', 'fs.write', 'addon', 'worker', 'net']
        : ['fs.read', 'fs.write', 'net'];
    default:
      return kind satisfies never;
  }
}

function isGranted(scope: Scope, { path }: DataPath): boolean {
  if (scope !== 'fs.read' && scope !== 'fs.write') return process.permission.has(scope);
  return process.permission.has(scope, path) && process.permission.has(scope, join(path, 'wal'));
}

/** Node extends a grant to the contents of a directory only if that exists already, or the path ends in `*`. */
function flagOf(scope: Scope, { path }: DataPath): string {
  if (scope === 'addon') return '--allow-addons';
  if (scope === 'worker' || scope === 'net') return `--allow-${scope}`;
  return shellLine([`--allow-${scope.replace('.', '-')}=${join(path, '*')}`]);
}

/** Creating a directory includes an fsync of its parent. */
async function canCreate(path: string): Promise<boolean> {
  if (existsSync(path)) return true;
  try {
    await syncDirectory(dirname(path));
    return true;
  } catch (error) {
    return !isError(error, 'ERR_ACCESS_DENIED');
  }
}

function isDenied(attempt: () => void): boolean {
  try {
    attempt();
    return false;
  } catch (error) {
    return isError(error, 'ERR_ACCESS_DENIED');
  }
}
