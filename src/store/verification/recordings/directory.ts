import { statSync } from 'node:fs';
import { join } from 'node:path';
import { recordingFiles } from '../../../runtimes/host/recording/recording-ring.ts';

/** Default subdirectory of a member's data directory for its recording. */
export const RECORDING = 'recording';

/**
 * Returns the recording directory, which is `path` or its `recording` subdirectory, or null if neither has a recording.
 */
export function recordingAt(path: string): string | null {
  return (
    [path, join(path, RECORDING)].find(
      (each) => statSync(each, { throwIfNoEntry: false })?.isDirectory() && recordingFiles(each).length > 0,
    ) ?? null
  );
}
