/** Prepares settings for a new thread. They are plain data, except for a function that gives credentials. */
import type { MessagePort } from 'node:worker_threads';
import { serveCredentials } from './credentials.ts';
import type { DestinationSettings } from './settings.ts';

export function forThread(destination: DestinationSettings): {
  readonly destination: DestinationSettings;
  readonly transferList: MessagePort[];
} {
  if (destination.kind === 'directory' || 'accessKeyId' in destination.credentials)
    return { destination, transferList: [] };
  const credentials = serveCredentials(destination.credentials);
  return { destination: { ...destination, credentials }, transferList: [credentials] };
}

/** Prepares the option `backup` for a member's thread, as `forThread` does for a destination. */
export function backupForThread<Backup extends { readonly destination: DestinationSettings }>(
  backup: Backup | null | undefined,
): { readonly backup: Backup | null; readonly transferList: MessagePort[] } {
  if (!backup) return { backup: null, transferList: [] };
  const { destination, transferList } = forThread(backup.destination);
  return { backup: { ...backup, destination }, transferList };
}
