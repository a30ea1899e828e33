/** Describes the faults of a run. */
import type { NodeId } from '../../../kernel/address.ts';
import { describeFault } from '../../../lab/scenarios/describe-fault.ts';
import type { MessageSelector } from '../../../runtimes/sim/aimed-faults.ts';
import type { Condition, FaultAtPoint, MachineFault, PlannedFault, RunRecord } from '../run-record.ts';
import type { Transfer } from './transfer.ts';

export interface DescribedFault {
  readonly fault: PlannedFault | FaultAtPoint;
  /** Index of the event at which the fault started, or -1 if it holds from the start of the run. */
  readonly startedIn: number;
  readonly text: string;
}

/** A fault that starts within this time of a send takes effect before any reply can arrive. */
const AT_ONCE_MS = 0.01;

export function isCondition(fault: PlannedFault | FaultAtPoint): fault is Extract<PlannedFault, Condition> {
  return !('nodes' in fault || 'links' in fault);
}

/** Returns the machines that a fault targets, or whose links it targets. */
export function machinesOf(fault: PlannedFault | FaultAtPoint): readonly NodeId[] {
  if (isCondition(fault)) return [];
  return [...new Set('nodes' in fault ? fault.nodes : fault.links.flat())];
}

/** Returns the faults that have started, in order. */
export function describeFaults(run: RunRecord, transfers: readonly Transfer[]): DescribedFault[] {
  const { faults, events } = run;
  const described: DescribedFault[] = faults
    .filter(isCondition)
    .map((fault) => ({ fault, startedIn: -1, text: describeCondition(fault) }));
  for (const [startedIn, event] of events.entries()) {
    if (event.type !== 'fault' || isCondition(event.fault)) continue;
    const { fault, atMs } = event;
    if ('point' in fault) {
      described.push({ fault, startedIn, text: describeFaultAtPoint(fault, atMs) });
      continue;
    }
    const trigger = 'afterMessage' in fault ? describeTrigger(fault.afterMessage, startedIn, run, transfers) : '';
    described.push({ fault, startedIn, text: describeMachineFault({ ...fault, atMs }) + trigger });
  }
  return described;
}

/** Returns the end of a sentence that names the message that triggered a fault. */
function describeTrigger(
  { from, type }: MessageSelector,
  startedIn: number,
  { events, members }: RunRecord,
  transfers: readonly Transfer[],
): string {
  if (type === 'commit') {
    const committedIn = ({ response }: Transfer): number => response?.sentIn ?? startedIn;
    const commits = transfers.filter((each) => each.isEmbedded && each.from === from && committedIn(each) < startedIn);
    const last = commits.sort((a, b) => committedIn(a) - committedIn(b)).at(-1);
    return last === undefined ? '' : `, right after ${from} committed ${last.text}`;
  }
  const isToStore = ({ to, isEmbedded = false }: Transfer): boolean => isEmbedded || members.includes(to);
  const sent = transfers.findLast(
    (each) => each.sentIn < startedIn && each.from === from && isToStore(each) === (type === 'write'),
  );
  if (sent === undefined) return '';
  const delayMs = (events[startedIn]?.atMs ?? 0) - (events[sent.sentIn]?.atMs ?? 0);
  const when = delayMs < AT_ONCE_MS ? 'right after' : 'after';
  return `, ${when} ${from} sent ${sent.text} to ${type === 'write' ? 'the store' : sent.to}`;
}

function describeFaultAtPoint(fault: FaultAtPoint, atMs: number): string {
  const { type, nodes, forMs, point } = fault;
  if (type === 'crash' || type === 'pause') return `${describeFault({ type, nodes, atMs, forMs })} ${point}`;
  return `at ${atMs.toFixed(1)} ms: ${nodes.join()} ${describeAtCall(fault)}`;
}

/** Describes a fault point's fault, as a phrase that follows the machine's name. */
export function describeAtCall({ type, forMs, point }: FaultAtPoint): string {
  switch (type) {
    case 'crash':
      return `crashed ${point}`;
    case 'pause':
      return `paused for ${forMs} ms ${point}`;
    case 'lostCall':
      return `lost the call ${point}`;
    case 'lostReply':
      return `lost the reply to ${point}`;
    case 'lateCall':
      return `made a call that was held up on its way: ${point}`;
    case 'lateArrival':
      return `had stopped waiting, but its call arrived now: ${point}`;
    case 'unansweredCall':
      return `never got an answer to ${point}`;
    default:
      return type satisfies never;
  }
}

function describeMachineFault(fault: MachineFault): string {
  const { graceMs } = fault;
  if (graceMs === undefined) return describeFault(fault);
  const end = graceMs === 0 ? 'killed with SIGKILL' : `stopped with SIGTERM and a deadline of ${graceMs.toFixed(0)} ms`;
  return describeFault(fault).replace(/crashed$/, end);
}

function describeCondition(fault: Condition): string {
  if (fault.type === 'wrongClock') {
    const { machine, offsetMs } = fault;
    return `the wall clock of ${machine} is ${Math.abs(offsetMs)} ms ${offsetMs > 0 ? 'ahead' : 'behind'}`;
  }
  if ('machine' in fault) {
    const { type, machine, amount } = fault;
    if (type === 'slowStarts') return `${machine} takes ${amount.toFixed(0)} ms to start`;
    if (type === 'slowThreadPool') return `work on the thread pool of ${machine} takes time`;
    return `${(100 * amount).toFixed(0)}% of the name lookups of ${machine} fail temporarily`;
  }
  if (fault.type === 'skewedClocks') {
    return `clocks start up to ${fault.skewMs.toFixed(0)} ms apart, and drift by up to ${fault.driftPpm.toFixed(0)} ppm`;
  }
  const percent = (share: number): string => `${Number((100 * share).toPrecision(2))}% of packets`;
  const effects = [
    fault.loss > 0 && `loses ${percent(fault.loss)}`,
    fault.duplication > 0 && `duplicates ${percent(fault.duplication)}`,
    !fault.fifo && 'reorders packets',
  ];
  return `the network ${effects.filter(Boolean).join(', ') || 'is reliable'}`;
}
