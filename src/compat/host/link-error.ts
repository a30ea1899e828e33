import { ListenError } from '../../runtimes/host/net/listen-error.ts';

/** Rethrows an error. A `ListenError` gets the code that version 0.1 gave it. */
export function rethrowWithOldCode(error: unknown): never {
  if (!(error instanceof ListenError)) throw error;
  throw Object.assign(error, { code: error.code === 'portInUse' ? 'addressInUse' : 'addressUnusable' });
}
