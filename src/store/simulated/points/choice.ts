/** Lists the fault points of a run, in the order in which to try them. */
import type { NodeId } from '../../../kernel/address.ts';
import { pluralize } from '../../../kernel/text/pluralize.ts';
import type { FaultKind } from '../../../runtimes/sim/swarm.ts';
import { describeLine } from '../report/call-line.ts';
import { numbersIn, withoutNumbers } from '../report/without-numbers.ts';
import type { Call, CallFault, CallPoint, ClockPoint, FaultPoint, OvertakenPoint, PointFault } from './calls.ts';
import type { Overtaker } from './delayed-call.ts';

/** Wall-clock errors to try. The small offsets find bugs in a program that rejects times which are far off. */
const CLOCK_OFFSETS_MS = [9_900, -9_900, 900, -900];

const FAULT_NAMES: Readonly<Record<PointFault, string>> = {
  crashBefore: 'crash before',
  crashAfter: 'crash after',
  lostReply: 'lost reply to',
  lostCall: 'lost',
  pauseBefore: 'pause before',
  pauseAfter: 'pause after',
  lateCall: 'late',
  unansweredCall: 'unanswered',
  overtakenCall: 'overtaken',
  wrongClock: 'clock',
};

/** A run in which one call was delayed, with the calls that overtook it. */
export interface LateRun {
  readonly point: CallPoint;
  readonly overtakers: readonly Overtaker[];
}

/** Returns the name by which the option `only` selects a point. */
export function nameOf(point: FaultPoint): string {
  if (point.fault === 'wrongClock') {
    const { fault, machine, offsetMs } = point;
    return `${FAULT_NAMES[fault]} of ${machine} ${Math.abs(offsetMs)} ms ${offsetMs > 0 ? 'ahead' : 'behind'}`;
  }
  const name = nameAtCall(point.fault, point.call);
  return point.fault === 'overtakenCall' ? `${name}, by ${pluralize(point.lastOvertaker.nth, 'call')}` : name;
}

function nameAtCall(fault: PointFault, { nth, machine }: Call): string {
  return `${FAULT_NAMES[fault]} call ${nth} of ${machine}`;
}

export function namesOvertaken(name: string, call: Call): boolean {
  return name.startsWith(`${nameAtCall('overtakenCall', call)}, by `);
}

export function namesFault(name: string, fault: PointFault): boolean {
  return name.startsWith(`${FAULT_NAMES[fault]} ${fault === 'wrongClock' ? 'of' : 'call'} `);
}

export function faultsOfKinds(kinds: readonly FaultKind[]): PointFault[] {
  return [
    ...(kinds.includes('crashes') ? (['crashBefore', 'crashAfter'] as const) : []),
    ...(kinds.includes('partitions') || kinds.includes('drops') ? (['lostReply'] as const) : []),
  ];
}

/**
 * Returns the fault points of all calls, ordered so that any prefix is a fair sample: round-robin over the lines of
 * code, and within a line over its different calls. A poll that repeats a thousand times then cannot crowd out a call
 * that is made once.
 */
export function listPoints(calls: readonly Call[], faults: readonly PointFault[]): CallPoint[] {
  const atCalls = faults.filter((fault) => fault !== 'overtakenCall' && fault !== 'wrongClock');
  const points = calls.flatMap((call) => {
    const line = describeLine(call.origin);
    const callText = `${call.text} to ${call.to}${line === '' ? '' : ` (${line})`}`;
    return atCalls.filter((fault) => canStrike(fault, call)).map((fault) => ({ fault, call, callText, line }));
  });
  const byLine = groups(points, ({ fault, line }) => `${fault} ${line}`);
  const byContent = (ofLine: CallPoint[]) => groups(ofLine, ({ call }) => kindOf(call));
  return roundRobin(byLine.map((ofLine) => roundRobin(evenlySpread(byContent(ofLine)).map(evenlySpread))));
}

export function listClockPoints(machines: ReadonlySet<NodeId>): ClockPoint[] {
  return CLOCK_OFFSETS_MS.flatMap((offsetMs) =>
    Array.from(machines, (machine): ClockPoint => ({ fault: 'wrongClock', machine, offsetMs })),
  );
}

/**
 * Returns a fault point for each pair of a delayed call and a call that overtakes it. Their number is quadratic, so the
 * order matters:
 *   1. Only the order of calls at the receiver matters. So calls to other machines come last, and so does the retry.
 *   2. Each distinct situation (see `situationOf`) is tried once before any is tried twice.
 *   3. The delayed calls are tried round-robin, and short delays come first.
 */
export function listOvertakenPoints(runs: readonly LateRun[]): OvertakenPoint[] {
  return [true, false].flatMap((isCompeting) => {
    const byDelay = runs.map(({ point, overtakers }) => {
      const retry = overtakers.find(({ machine, text }) => machine === point.call.machine && text === point.call.text);
      const chosen = overtakers.filter((each) => isCompeting === (each.to === point.call.to && each !== retry));
      return chosen.map((lastOvertaker, index) => ({
        point: { ...point, fault: 'overtakenCall' as const, lastOvertaker },
        situation: situationOf(point.call, lastOvertaker, chosen[index + 1]),
      }));
    });
    return roundRobin(groups(roundRobin(byDelay), ({ situation }) => situation)).map(({ point }) => point);
  });
}

/**
 * Returns a key that classifies a reordering by the kinds of calls involved. For example: a commit arrives between a
 * write and an abort, or an unlock arrives after a lock of the same account.
 */
function situationOf(late: Call, before: Overtaker, after: Overtaker | undefined): string {
  const numbers = numbersIn(before.text);
  const shared = numbersIn(late.text).map((number) => numbers.includes(number));
  return [kindOf(late), kindOf(before), after && kindOf(after), shared].join('\n');
}

/** Returns a key that is equal for calls that differ only in numbers and ids. */
function kindOf({ to, text }: Call | Overtaker): string {
  return withoutNumbers(`${to} ${text}`);
}

function canStrike(fault: CallFault, { canCrash, canHang, hasTakenEffect, reply, timeoutMs }: Call): boolean {
  switch (fault) {
    case 'crashBefore':
      return canCrash && !hasTakenEffect;
    case 'crashAfter':
      return canCrash;
    case 'lostReply':
      return timeoutMs !== null && reply === 'inTime';
    case 'lostCall':
    case 'lateCall':
      return timeoutMs !== null && !hasTakenEffect;
    case 'pauseBefore':
      return !hasTakenEffect;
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
