import { dataPath } from '../../../runtimes/host/directory/data-path.ts';
import type { ThreadOptions } from './thread-protocol.ts';

/** The options of a member with the default settings, and without TLS, a backup or further ports. */
export function plainOptions(directory: string, name: string): ThreadOptions {
  const withoutPorts = { console: { mode: undefined, at: null }, metrics: null };
  return { directory: dataPath(directory), name, settings: {}, backup: null, access: {}, ...withoutPorts };
}
