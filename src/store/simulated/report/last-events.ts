/** Lists what each program's machine did last, what it did around the faults, and the writes that may have done the damage. */
import type { NodeId } from '../../../kernel/address.ts';
import type { FaultAtPoint, PlannedFault, RunEvent, RunRecord } from '../run-record.ts';
import { offendingRequests } from './failed-history.ts';
import { type DescribedFault, describeAtCall, machinesOf } from './faults.ts';
import { type LostLease, lostLeasesOf } from './lost-leases.ts';
import { suspectWrites } from './suspect-writes.ts';
import { shorten, type Transfer } from './transfer.ts';

/** One thing that a machine did. */
interface Occurrence {
  readonly machine: NodeId;
  /** Index of the event, or a fraction for what has happened between two events. */
  readonly position: number;
  /** Default: the event's time. */
  readonly atMs?: number;
  readonly text: string;
  readonly kind: 'life' | 'lease' | 'output' | 'network' | 'store';
  /** Whether the line shows that something went wrong, such as a request without a response. */
  readonly isTrouble: boolean;
  /** For a program's request, the index of the event in which its response was sent. */
  readonly answeredIn?: number | undefined;
  /**
   * Whether the line shows a write that may have caused the failure (`suspectWrites`), or either end of one of the
   * `offendingRequests`.
   */
  readonly isSuspect?: boolean;
}

interface Line extends Occurrence {
  /** Number of consecutive repeats of the line. `position` is that of the last one. */
  readonly count: number;
  /** Whether a repeated request was sent before the response to the previous one, as in a race. */
  readonly isOverlapping: boolean;
}

/** Total number of report lines for the last events, shared among all machines. */
const LINES_TOTAL = 20;
const LINE_KINDS = 4;
const TROUBLE_LINES = 5;
/** Number of a receiver's lines to show on each side of a delayed call's arrival. */
const LINES_AROUND_ARRIVAL = 2;
const LINES_PER_MACHINE_MIN = 4;
const LINES_PER_MACHINE_MAX = 8;
const MACHINES_MAX = 10;
/** With more faults than this, the events around them are not shown. */
const FAULTS_WITH_CONTEXT_MAX = 3;
const TEXT_LENGTH_MAX = 160;

export function formatTime(ms: number): string {
  return `${ms.toFixed(1)} ms`;
}

export function describeExit({ code, error }: Extract<RunEvent, { type: 'exit' }>): string {
  const reason = error instanceof Error || typeof error === 'string' ? `: ${error}` : '';
  return `exited with code ${code}${reason}`;
}

export function describeLastEvents(
  run: RunRecord,
  transfers: readonly Transfer[],
  faults: readonly DescribedFault[],
): string[] {
  const faultsWithContext = faults.length <= FAULTS_WITH_CONTEXT_MAX ? faults : [];
  const machines = [...linesByMachine(run, transfers, suspectWrites(run, transfers, faultsWithContext))];
  const lastActive = machines.toSorted(([, a], [, b]) => (b.at(-1)?.position ?? 0) - (a.at(-1)?.position ?? 0));
  const shown = machines.filter((machine) => lastActive.indexOf(machine) < MACHINES_MAX);
  const share = Math.floor(LINES_TOTAL / shown.length);
  const count = Math.max(LINES_PER_MACHINE_MIN, Math.min(LINES_PER_MACHINE_MAX, share));
  const lastTimesMs = shown.map(([, lines]) => lines.at(-1)?.atMs ?? 0);
  const timeWidth = formatTime(Math.max(run.events.at(-1)?.atMs ?? 0, ...lastTimesMs)).length;
  const report = shown.flatMap(([machine, lines]) => {
    const selected = new Set([
      ...lastLines(lines, count),
      ...faultsWithContext.flatMap((fault) => linesAround(fault, machine, lines)),
      ...lines.filter(({ isSuspect }) => isSuspect),
    ]);
    const texts = lines.flatMap((line, index) => {
      if (!selected.has(line)) return [];
      const previous = lines[index - 1];
      const gap = previous === undefined || selected.has(previous) ? ' ' : '…';
      const time = formatTime(line.atMs ?? run.events[line.position]?.atMs ?? 0).padStart(timeWidth);
      const repeats = line.count > 1 ? ` (${line.count} times${line.isOverlapping ? ', overlapping' : ''})` : '';
      return `${gap} ${time}  ${shorten(line.text, TEXT_LENGTH_MAX)}${repeats}`;
    });
    return [`${machine}:`, ...texts];
  });
  if (shown.length < machines.length) report.push(`… and ${machines.length - shown.length} more machines`);
  return report;
}

/**
 * Selects a machine's last lines, with a quota per kind, so that one kind, such as polls of the store, cannot crowd out
 * the others.
 */
function lastLines(lines: readonly Line[], count: number): Line[] {
  const byKind = [...Map.groupBy(lines, ({ kind }) => kind).values()];
  const reserved = byKind.flatMap((own) => own.slice(-Math.floor(count / LINE_KINDS)));
  return [...new Set([...reserved, ...lines.toReversed()])].slice(0, count);
}

/**
 * Returns a machine's lines around a fault or a delayed call's arrival, its first error after the fault with what it
 * did next, and the first lease that it lost.
 */
function linesAround({ fault, startedIn }: DescribedFault, machine: NodeId, lines: readonly Line[]): Line[] {
  const last = Math.max(
    0,
    lines.findLastIndex(({ position }) => position < startedIn),
  );
  const trouble = lines.findIndex(({ isTrouble }, index) => index >= last && isTrouble);
  const aroundArrival = lines.slice(Math.max(0, last + 1 - LINES_AROUND_ARRIVAL), last + 1 + LINES_AROUND_ARRIVAL);
  return [
    ...(machinesOf(fault).includes(machine) ? lines.slice(last, last + 2) : []),
    ...(fault.type === 'lateArrival' ? aroundArrival : []),
    ...lines.filter(({ kind, position }) => kind === 'lease' && position > startedIn).slice(0, 1),
    ...(trouble === -1 ? [] : lines.slice(trouble, trouble + TROUBLE_LINES)),
  ];
}

/** Returns the lines of each program's machine that has any, with the machines in the order of their first boot. */
function linesByMachine(
  run: RunRecord,
  transfers: readonly Transfer[],
  suspects: ReadonlySet<Transfer>,
): Map<NodeId, Line[]> {
  const { events, members } = run;
  const offending = offendingRequests(run, transfers);
  const occurrences = [
    ...occurrencesInEvents(events),
    ...transfers.flatMap((transfer) => {
      const ends = occurrencesInTransfer(transfer, members, suspects.has(transfer));
      return offending.has(transfer) ? ends.map((end) => ({ ...end, isSuspect: true })) : ends;
    }),
    ...lostLeasesOf(run, transfers).map((lost) => occurrenceOfLostLease(lost, events)),
  ].sort((a, b) => a.position - b.position || (a.atMs ?? 0) - (b.atMs ?? 0));
  const machines = new Map<NodeId, Line[]>();
  for (const event of events) if (event.type === 'boot') machines.set(event.machine, []);
  for (const [machine, own] of Map.groupBy(occurrences, ({ machine }) => machine))
    machines.set(machine, foldRepeats(own));
  return new Map([...machines].filter(([machine, lines]) => !members.includes(machine) && lines.length > 0));
}

function* occurrencesInEvents(events: readonly RunEvent[]): Generator<Occurrence> {
  const booted = new Set<NodeId>();
  for (const [position, event] of events.entries()) {
    if (isStackFrame(event) && isStackFrame(events[position - 1])) continue;
    if (event.type === 'fault') {
      yield* occurrencesInFault(event.fault, position);
      continue;
    }
    const { machine } = event;
    const description = describeEvent(event, booted.has(machine));
    if (description !== null) yield { machine, position, ...description };
    if (event.type === 'boot') booted.add(machine);
  }
}

/**
 * Returns the report lines for a fault. Only a fault point's fault is listed, and not a crash, which has its own event.
 */
function occurrencesInFault(fault: PlannedFault | FaultAtPoint, position: number): Occurrence[] {
  if (!('point' in fault) || fault.type === 'crash') return [];
  return fault.nodes.map((machine) => ({
    machine,
    position,
    kind: 'life',
    text: describeAtCall(fault),
    isTrouble: true,
  }));
}

function occurrenceOfLostLease(lost: LostLease, events: readonly RunEvent[]): Occurrence {
  const position = events.findLastIndex(({ atMs }) => atMs <= lost.atMs) + 0.5;
  return { ...lost, position, kind: 'lease', isTrouble: false };
}

/** Returns null for an event that is not listed. */
function describeEvent(event: RunEvent, hasBooted: boolean): Pick<Occurrence, 'kind' | 'text' | 'isTrouble'> | null {
  switch (event.type) {
    case 'output':
      return { kind: 'output', text: `${event.stream}: ${event.text}`, isTrouble: event.stream === 'stderr' };
    case 'exit':
      return { kind: 'life', text: describeExit(event), isTrouble: true };
    case 'crash':
      return event.isReboot ? null : { kind: 'life', text: 'crashed', isTrouble: true };
    case 'boot':
      return hasBooted ? { kind: 'life', text: 'restarted', isTrouble: false } : null;
    default:
      return null; // messages are listed as transfers
  }
}

/** Returns the sending and the arrival of a message. A response is part of its request's lines. */
function occurrencesInTransfer(transfer: Transfer, members: readonly NodeId[], isSuspect: boolean): Occurrence[] {
  const { from, to, sentIn, receivedIn, role, text, response, isEmbedded = false } = transfer;
  if (role === 'response') return [];
  const isStore = (machine: NodeId): boolean => isEmbedded || members.includes(machine);
  const name = (machine: NodeId): string => (isStore(machine) ? 'store' : machine);
  const kind = isStore(from) || isStore(to) ? 'store' : 'network';
  const answeredIn = kind === 'network' ? response?.sentIn : undefined;
  const at = (machine: NodeId, position: number, text: string): Occurrence => ({
    machine,
    position,
    text,
    kind,
    answeredIn,
    isTrouble: hasFailed(transfer),
  });
  const sent = [{ ...at(from, sentIn, `to ${name(to)}: ${text}${outcomeForSender(transfer)}`), isSuspect }];
  const received =
    receivedIn === null ? [] : [at(to, receivedIn, `from ${name(from)}: ${text}${outcomeForReceiver(transfer)}`)];
  // Within one machine, a message is listed once: as received if the embedded store sent it, and otherwise as sent.
  if (isEmbedded && role === 'message') return received;
  return from === to ? sent : [...sent, ...received];
}

/** Merges consecutive occurrences with the same text into one line with a count. */
function foldRepeats(occurrences: readonly Occurrence[]): Line[] {
  const lines: Line[] = [];
  for (const occurrence of occurrences) {
    const repeated = lines.at(-1)?.text === occurrence.text ? lines.pop() : undefined;
    const isOverlapping = repeated?.isOverlapping === true || (repeated?.answeredIn ?? 0) > occurrence.position;
    const isSuspect = repeated?.isSuspect === true || occurrence.isSuspect === true;
    lines.push({ ...occurrence, count: (repeated?.count ?? 0) + 1, isOverlapping, isSuspect });
  }
  return lines;
}

/** Whether an event is a frame of a printed stack trace. The report lists only the first frame. */
function isStackFrame(event: RunEvent | undefined): boolean {
  return event?.type === 'output' && /^\s+at \S/.test(event.text);
}

function hasFailed({ role, receivedIn, response }: Transfer): boolean {
  return receivedIn === null || (role === 'request' && !isSuccess(response));
}

function isSuccess(response: Transfer | undefined): boolean {
  return response !== undefined && response.receivedIn !== null && response.isError !== true;
}

function outcomeForSender({ role, receivedIn, response }: Transfer): string {
  if (role !== 'request') return receivedIn === null ? ' (did not arrive)' : '';
  if (response === undefined) return receivedIn === null ? ' → no response (did not arrive)' : ' → no response';
  return response.receivedIn === null ? ` → no response (${response.label} did not arrive)` : ` → ${response.text}`;
}

function outcomeForReceiver({ role, response }: Transfer): string {
  return role === 'request' ? ` → ${response?.text ?? 'no response'}` : '';
}
