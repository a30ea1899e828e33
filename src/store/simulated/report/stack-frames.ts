import type { RunRecord } from '../run-record.ts';

const INTERNAL_FRAME = /^\s+at (?:.* \(|async )?node:/;

/**
 * Removes Node's own frames from the stack traces that programs have printed. They show what else the real event loop
 * was doing, so they may differ between runs of one seed.
 */
export function withoutInternalFrames(run: RunRecord): RunRecord {
  return { ...run, events: run.events.filter((event) => event.type !== 'output' || !INTERNAL_FRAME.test(event.text)) };
}
