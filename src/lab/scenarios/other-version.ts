/**
 * Handles traces written by another Coterie version. Any version can print a trace's steps, because they include their
 * inputs and effects. Re-executing the steps requires the same protocol code, which another version may not have.
 */

import { printable } from '../../kernel/text/printable.ts';
import type { TraceHeader } from '../../kernel/traces/trace.ts';
import { VERSION } from '../../kernel/version.ts';

export type Stamp = Pick<TraceHeader, 'writtenBy'>;

export function isOfOtherVersion({ writtenBy }: Stamp): boolean {
  return writtenBy !== VERSION;
}

/** Names the version that wrote a trace or recording. */
export function describeWriter({ writtenBy }: Stamp): string {
  return writtenBy === undefined ? 'coterie 0.2 or earlier' : `coterie ${printable(String(writtenBy))}`;
}

/**
 * Returns the notice that the steps of a trace or recording are only printed, and not re-executed, because another
 * Coterie version wrote them.
 */
export function whyNotExecuted(header: Stamp): string {
  return (
    `This run was recorded by ${describeWriter(header)}, and coterie ${VERSION} does not execute it the same way. ` +
    'Its steps are shown as recorded. To execute them again, use the version that recorded them.'
  );
}
