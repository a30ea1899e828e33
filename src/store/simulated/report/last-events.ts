/** Lists what each program's machine did last, and what it did around the faults. */
import type { NodeId } from '../../../kernel/address.ts';
import type { RunEvent, RunRecord } from '../run-record.ts';
import { type DescribedFault, describeLoss, machinesOf } from './faults.ts';
import { shorten, type Transfer } from './transfer.ts';

interface Line {
  /** Index of the event. */
  readonly position: number;
  readonly text: string;
  readonly kind: 'life' | 'output' | 'network' | 'store';
  /** Whether the line shows that something went wrong, such as a request without a response. */
  readonly isTrouble: boolean;
  /** How often the line occurred in a row. `position` is that of the last time. */
  readonly count: number;
  /** For a program's request, the index of the event in which its response was sent. */
  readonly answeredIn?: number | undefined;
  /** Whether a repeated request came before the response to the one before it, as in a race. */
  readonly isOverlapping: boolean;
}

/** The machines share this many lines of their last events. */
const LINES_TOTAL = 20;
const LINE_KINDS = 4;
const TROUBLE_LINES = 5;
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
  const machines = [...linesByMachine(run, transfers)];
  const lastActive = machines.toSorted(([, a], [, b]) => (b.at(-1)?.position ?? 0) - (a.at(-1)?.position ?? 0));
  const shown = machines.filter((machine) => lastActive.indexOf(machine) < MACHINES_MAX);
  const share = Math.floor(LINES_TOTAL / shown.length);
  const count = Math.max(LINES_PER_MACHINE_MIN, Math.min(LINES_PER_MACHINE_MAX, share));
  const timeWidth = formatTime(run.events.at(-1)?.atMs ?? 0).length;
  const report = shown.flatMap(([machine, lines]) => {
    const selected = new Set(lastLines(lines, count));
    if (faults.length <= FAULTS_WITH_CONTEXT_MAX) {
      for (const line of faults.flatMap((fault) => linesAround(fault, machine, lines))) selected.add(line);
    }
    const texts = lines.flatMap((line, index) => {
      if (!selected.has(line)) return [];
      const previous = lines[index - 1];
      const gap = previous === undefined || selected.has(previous) ? ' ' : '…';
      const time = formatTime(run.events[line.position]?.atMs ?? 0).padStart(timeWidth);
      const repeats = line.count > 1 ? ` (${line.count} times${line.isOverlapping ? ', overlapping' : ''})` : '';
      return `${gap} ${time}  ${shorten(line.text, TEXT_LENGTH_MAX)}${repeats}`;
    });
    return [`${machine}:`, ...texts];
  });
  if (shown.length < machines.length) report.push(`… and ${machines.length - shown.length} more machines`);
  return report;
}

/** Returns the last lines. No kind of line, such as polls of the store, may crowd out the last lines of another. */
function lastLines(lines: readonly Line[], count: number): Line[] {
  const byKind = [...Map.groupBy(lines, ({ kind }) => kind).values()];
  const reserved = byKind.flatMap((own) => own.slice(-Math.floor(count / LINE_KINDS)));
  return [...new Set([...reserved, ...lines.toReversed()])].slice(0, count);
}

/** Returns what a machine did as a fault struck it, and its first trouble after the fault with what it did next. */
function linesAround({ fault, startedIn }: DescribedFault, machine: NodeId, lines: readonly Line[]): Line[] {
  const last = Math.max(
    0,
    lines.findLastIndex(({ position }) => position < startedIn),
  );
  const trouble = lines.findIndex(({ isTrouble }, index) => index >= last && isTrouble);
  return [
    ...(machinesOf(fault).includes(machine) ? lines.slice(last, last + 2) : []),
    ...(trouble === -1 ? [] : lines.slice(trouble, trouble + TROUBLE_LINES)),
  ];
}

function linesByMachine({ events, members }: RunRecord, transfers: readonly Transfer[]): Map<NodeId, Line[]> {
  const all: (Omit<Line, 'count' | 'isOverlapping'> & { readonly machine: NodeId })[] = [];
  const booted = new Set<NodeId>();
  for (const [position, event] of events.entries()) {
    if (event.type === 'fault' && 'point' in event.fault && event.fault.type !== 'crash') {
      for (const machine of event.fault.nodes)
        all.push({ machine, position, kind: 'life', text: describeLoss(event.fault), isTrouble: true });
    }
    if (event.type === 'fault' || (isStackFrame(event) && isStackFrame(events[position - 1]))) continue;
    const { machine } = event;
    const isTrouble =
      event.type === 'crash' || event.type === 'exit' || (event.type === 'output' && event.stream === 'stderr');
    const add = (kind: Line['kind'], text: string): void => void all.push({ machine, position, kind, text, isTrouble });
    if (event.type === 'output') add('output', `${event.stream}: ${event.text}`);
    else if (event.type === 'exit') add('life', describeExit(event));
    else if (event.type === 'crash' && !event.isReboot) add('life', 'crashed');
    else if (event.type === 'boot' && booted.has(machine)) add('life', 'restarted');
    else if (event.type === 'boot') booted.add(machine);
  }
  for (const transfer of transfers) {
    const { from, to, sentIn, receivedIn, role, text, response, isEmbedded = false } = transfer;
    if (role === 'response') continue;
    const kind = isEmbedded || members.includes(from) || members.includes(to) ? 'store' : 'network';
    const name = (machine: NodeId): string => (isEmbedded || members.includes(machine) ? 'store' : machine);
    const isTrouble = receivedIn === null || (role === 'request' && !isSuccess(response));
    const sent = `to ${name(to)}: ${text}${outcomeForSender(transfer)}`;
    const shared = { kind, isTrouble, answeredIn: kind === 'network' ? response?.sentIn : undefined } as const;
    const isFromEmbedded = isEmbedded && role === 'message';
    if (!isFromEmbedded) all.push({ machine: from, position: sentIn, text: sent, ...shared });
    if (receivedIn === null || (from === to && !isFromEmbedded)) continue;
    const outcome = role === 'request' ? ` → ${response?.text ?? 'no response'}` : '';
    all.push({ machine: to, position: receivedIn, text: `from ${name(from)}: ${text}${outcome}`, ...shared });
  }
  const machines = new Map<NodeId, Line[]>(Array.from(booted, (machine) => [machine, []]));
  for (const { machine, ...line } of all.sort((a, b) => a.position - b.position)) {
    const lines = machines.get(machine) ?? [];
    const repeated = lines.at(-1)?.text === line.text ? lines.pop() : undefined;
    const isOverlapping = repeated?.isOverlapping === true || (repeated?.answeredIn ?? 0) > line.position;
    lines.push({ ...line, count: (repeated?.count ?? 0) + 1, isOverlapping });
    machines.set(machine, lines);
  }
  return new Map([...machines].filter(([machine, lines]) => !members.includes(machine) && lines.length > 0));
}

/** Only the first frame of a printed stack trace is listed. */
function isStackFrame(event: RunEvent | undefined): boolean {
  return event?.type === 'output' && /^\s+at \S/.test(event.text);
}

function isSuccess(response: Transfer | undefined): boolean {
  return response !== undefined && response.receivedIn !== null && response.isError !== true;
}

function outcomeForSender({ role, receivedIn, response }: Transfer): string {
  if (role !== 'request') return receivedIn === null ? ' (did not arrive)' : '';
  if (response === undefined) return receivedIn === null ? ' → no response (did not arrive)' : ' → no response';
  return response.receivedIn === null ? ` → no response (${response.label} did not arrive)` : ` → ${response.text}`;
}
