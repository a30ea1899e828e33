/** Lists what each program's machine did last, and what it did around the faults. */
import type { NodeId } from '../../../kernel/address.ts';
import type { RunEvent, RunRecord } from '../run-record.ts';
import { type DescribedFault, machinesOf } from './faults.ts';
import { shorten, type Transfer } from './transfer.ts';

interface Line {
  /** Index of the event. */
  readonly position: number;
  readonly text: string;
  readonly kind: 'life' | 'output' | 'network' | 'store';
  /** How often the line occurred in a row. `position` is that of the last time. */
  readonly count: number;
}

/** The machines share this many lines of their last events. */
const LINES_TOTAL = 24;
const LINES_PER_MACHINE_MIN = 4;
const LINES_PER_MACHINE_MAX = 10;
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
    const own = faults.filter(({ fault }) => machinesOf(fault).includes(machine));
    const selected = select(lines, count, faults.length > FAULTS_WITH_CONTEXT_MAX ? [] : own);
    const texts = selected.map(({ position, text, count }) => {
      const time = formatTime(run.events[position]?.atMs ?? 0).padStart(timeWidth);
      return `  ${time}  ${shorten(text, TEXT_LENGTH_MAX)}${count > 1 ? ` (${count} times)` : ''}`;
    });
    const total = selected.length < lines.length ? ` (${selected.length} of ${lines.length} events)` : '';
    return [`${machine}${total}:`, ...texts];
  });
  if (shown.length < machines.length) report.push(`… and ${machines.length - shown.length} more machines`);
  return report;
}

/** Selects the last lines of each kind in turn, so that frequent store calls do not crowd out requests and output. */
function select(lines: readonly Line[], count: number, faults: readonly DescribedFault[]): Line[] {
  const selected = new Set<Line>();
  const byKind = [...Map.groupBy(lines.toReversed(), ({ kind }) => kind).values()];
  for (let back = 0; back < count; back += 1) {
    for (const { [back]: line } of byKind) if (line !== undefined && selected.size < count) selected.add(line);
  }
  for (const { startedIn } of faults) {
    const before = lines.findLastIndex(({ position }) => position < startedIn);
    for (const line of lines.slice(Math.max(0, before - 1), before + 3)) selected.add(line);
  }
  return lines.filter((line) => selected.has(line));
}

function linesByMachine({ events, members }: RunRecord, transfers: readonly Transfer[]): Map<NodeId, Line[]> {
  const all: (Omit<Line, 'count'> & { readonly machine: NodeId })[] = [];
  const booted = new Set<NodeId>();
  for (const [position, event] of events.entries()) {
    if (event.type === 'fault') continue;
    const { machine } = event;
    const add = (kind: Line['kind'], text: string): void => void all.push({ machine, position, kind, text });
    if (event.type === 'output') add('output', `${event.stream}: ${event.text}`);
    else if (event.type === 'exit') add('life', describeExit(event));
    else if (event.type === 'crash') add('life', 'crashed');
    else if (event.type === 'boot' && booted.has(machine)) add('life', 'restarted');
    else if (event.type === 'boot') booted.add(machine);
  }
  for (const transfer of transfers) {
    const { from, to, sentIn, receivedIn, role, text, response } = transfer;
    if (role === 'response') continue;
    const kind = members.includes(from) || members.includes(to) ? 'store' : 'network';
    const name = (machine: NodeId): string => (members.includes(machine) ? 'store' : machine);
    all.push({ machine: from, position: sentIn, kind, text: `to ${name(to)}: ${text}${outcomeForSender(transfer)}` });
    if (receivedIn === null || from === to) continue;
    const outcome = role === 'request' ? ` → ${response?.text ?? 'no response'}` : '';
    all.push({ machine: to, position: receivedIn, kind, text: `from ${name(from)}: ${text}${outcome}` });
  }
  const machines = new Map<NodeId, Line[]>(Array.from(booted, (machine) => [machine, []]));
  for (const { machine, ...line } of all.sort((a, b) => a.position - b.position)) {
    const lines = machines.get(machine) ?? [];
    const repeated = lines.at(-1)?.text === line.text ? lines.pop() : undefined;
    lines.push({ ...line, count: (repeated?.count ?? 0) + 1 });
    machines.set(machine, lines);
  }
  return new Map([...machines].filter(([machine, lines]) => !members.includes(machine) && lines.length > 0));
}

function outcomeForSender({ role, receivedIn, response }: Transfer): string {
  if (role !== 'request') return receivedIn === null ? ' (did not arrive)' : '';
  if (response === undefined) return receivedIn === null ? ' → no response (did not arrive)' : ' → no response';
  return response.receivedIn === null ? ` → no response (${response.label} did not arrive)` : ` → ${response.text}`;
}
