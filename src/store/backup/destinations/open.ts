import type { Destination } from './destination.ts';
import { DirectoryDestination } from './directory.ts';
import type { Files } from './files.ts';
import type { DestinationSettings } from './settings.ts';

/**
 * Creates a destination without making a request. The bucket code is loaded only for a bucket. A request in flight
 * keeps the process alive.
 */
export async function openDestination(settings: DestinationSettings, files?: Files): Promise<Destination> {
  if (settings.kind === 'directory') return new DirectoryDestination(settings, files);
  const { BucketDestination } = await import('./bucket.ts');
  return new BucketDestination(settings);
}
