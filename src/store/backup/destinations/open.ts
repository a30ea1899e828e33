import type { Destination } from './destination.ts';
import { DirectoryDestination } from './directory.ts';
import type { DestinationSettings } from './settings.ts';

/** Makes no request. The code for buckets is loaded only for a bucket. */
export async function openDestination(settings: DestinationSettings): Promise<Destination> {
  if (settings.kind === 'directory') return new DirectoryDestination(settings);
  throw new Error('buckets are not supported yet');
}
