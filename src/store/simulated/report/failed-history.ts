/** Finds what a report shows of a history that is not linearizable. */
import { HistoryError } from '../history.ts';
import type { RunFailure, RunRecord } from '../run-record.ts';
import type { Transfer } from './transfer.ts';

/**
 * Tolerance for comparing times: a history's timestamps can be some nanoseconds late, and the simulation counts
 * microseconds.
 */
const TOLERANCE_MS = 0.000_5;
const REQUESTS_MAX = 3;

/** Returns the failure's summary without the counterexample, whose timestamps are specific to one run. */
export function headlineOf({ summary, cause }: RunFailure): string {
  return cause instanceof HistoryError ? summary.split('\n', 1).join() : summary;
}

export function counterexampleOf({ failure }: RunRecord): string[] {
  return failure?.cause instanceof HistoryError ? failure.summary.split('\n').slice(1) : [];
}

/**
 * Returns the requests that have probably produced the illegal result. A history does not know an operation's requests,
 * so these are the last ones that were both sent and answered during it.
 */
export function offendingRequests({ failure, events }: RunRecord, transfers: readonly Transfer[]): Set<Transfer> {
  if (!(failure?.cause instanceof HistoryError)) return new Set();
  const { invokeAt, completeAt } = failure.cause.operation;
  const isDuring = (position: number): boolean => {
    const atMs = events[position]?.atMs;
    return atMs !== undefined && atMs >= invokeAt - TOLERANCE_MS && atMs <= (completeAt ?? invokeAt);
  };
  const answeredIn = ({ response }: Transfer): number => response?.receivedIn ?? -1;
  const during = transfers.filter((each) => isDuring(each.sentIn) && isDuring(answeredIn(each)));
  return new Set(during.sort((a, b) => answeredIn(b) - answeredIn(a)).slice(0, REQUESTS_MAX));
}
