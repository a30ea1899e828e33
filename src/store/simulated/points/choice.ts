/** Lists the fault points of a run, in the order in which to try them. */
import type { FaultKind } from '../../../runtimes/sim/swarm.ts';
import { describeLine } from '../report/call-line.ts';
import { withoutNumbers } from '../report/without-numbers.ts';
import type { Call, FaultPoint, PointFault } from './calls.ts';

const FAULT_NAMES: Readonly<Record<PointFault, string>> = {
  crashBefore: 'crash before',
  crashAfter: 'crash after',
  lostReply: 'lost reply to',
  lostCall: 'lost',
  pauseBefore: 'pause before',
  pauseAfter: 'pause after',
  lateCall: 'late',
  unansweredCall: 'unanswered',
};

/** Returns the name by which the option `only` selects a point. */
export function nameOf({ fault, call }: FaultPoint): string {
  return `${FAULT_NAMES[fault]} call ${call.nth} of ${call.machine}`;
}

export function namesFault(name: string, fault: PointFault): boolean {
  return name.startsWith(`${FAULT_NAMES[fault]} call `);
}

export function faultsOfKinds(kinds: readonly FaultKind[]): PointFault[] {
  return [
    ...(kinds.includes('crashes') ? (['crashBefore', 'crashAfter'] as const) : []),
    ...(kinds.includes('partitions') || kinds.includes('drops') ? (['lostReply'] as const) : []),
  ];
}

/**
 * Returns all points, so that any first part of them is a fair sample: the lines of code take turns, and so do the
 * different calls of one line. A poll that repeats a thousand times then cannot crowd out a call that is made once.
 */
export function listPoints(calls: readonly Call[], faults: readonly PointFault[]): FaultPoint[] {
  const points = calls.flatMap((call) => {
    const line = describeLine(call.origin);
    const callText = `${call.text} to ${call.to}${line === '' ? '' : ` (${line})`}`;
    return faults.filter((fault) => canStrike(fault, call)).map((fault) => ({ fault, call, callText, line }));
  });
  const byLine = groups(points, ({ fault, line }) => `${fault} ${line}`);
  const byContent = (ofLine: FaultPoint[]) => groups(ofLine, ({ call }) => withoutNumbers(`${call.to} ${call.text}`));
  return roundRobin(byLine.map((ofLine) => roundRobin(evenlySpread(byContent(ofLine)).map(evenlySpread))));
}

function canStrike(fault: PointFault, { canCrash, canHang, reply, timeoutMs }: Call): boolean {
  switch (fault) {
    case 'crashBefore':
    case 'crashAfter':
      return canCrash;
    case 'lostReply':
      return timeoutMs !== null && reply === 'inTime';
    case 'lostCall':
    case 'lateCall':
      return timeoutMs !== null;
    case 'pauseBefore':
    case 'pauseAfter':
      return true;
    case 'unansweredCall':
      return canHang && reply !== 'none';
    default:
      return fault satisfies never;
  }
}

function groups<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  return [...Map.groupBy(items, keyOf).values()];
}

function roundRobin<T>(lists: readonly (readonly T[])[]): T[] {
  const withRounds = lists.flatMap((list) => list.map((item, round) => ({ item, round })));
  return withRounds.sort((a, b) => a.round - b.round).map(({ item }) => item);
}

/** Orders items as the first, the last, the middle, the quarters, and so on. */
function evenlySpread<T>(items: readonly T[]): T[] {
  const last = items.length - 1;
  const indexes = new Set([0, last]);
  for (let parts = 2; indexes.size < items.length; parts *= 2) {
    for (let part = 1; part < parts; part += 2) indexes.add(Math.round((last * part) / parts));
  }
  return [...indexes].flatMap((index) => items.slice(index, index + 1));
}
