import assert from 'node:assert/strict';
import type { DestinationOptions } from '../target.ts';
import { type BucketSettings, resolveDestination } from './settings.ts';

/** Timeouts that outlast a test, so that a busy machine causes no retry. */
export const PATIENT = { responseMs: [600_000, 600_000], silenceMs: 600_000 };

/**
 * Returns bucket settings for a test. Ignores the environment and requires a loopback endpoint, so that no test reaches
 * a real bucket.
 */
export function bucketSettings(options: DestinationOptions & { readonly endpoint: string }): BucketSettings {
  assert.match(options.endpoint, /^https?:\/\/127\.0\.0\.1:/);
  const source = {
    env: {},
    workingDirectory: '',
    names: { to: 'to', credentials: 'credentials' },
    ErrorClass: TypeError,
  };
  const settings = resolveDestination(options, source);
  assert(settings.kind === 'bucket');
  return settings;
}
