/**
 * Converts a run to a trace that the studio shows without loading any code. Each machine is a node with one process,
 * and the messages are those that programs see, such as HTTP requests, and not the packets that carried them.
 */
import { createHash, randomUUID } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { address, type NodeId } from '../../../kernel/address.ts';
import type { Effect, Event, Message } from '../../../kernel/process.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { UNKNOWN_CAUSE } from '../../../kernel/traces/recorded-state.ts';
import { formatLine, formatTrace, type StateUpdate, type Trace, type TraceStep } from '../../../kernel/traces/trace.ts';
import { VERSION } from '../../../kernel/version.ts';
import { rename } from '../../../runtimes/host/rename.ts';
import type { DirectedLink } from '../../../runtimes/sim/faults.ts';
import type { RunEvent, RunRecord } from '../run-record.ts';
import { type DescribedFault, describeFaults } from './faults.ts';
import { describeExit } from './last-events.ts';
import { withoutInternalFrames } from './stack-frames.ts';
import { asDetail, asLabel, type Transfer } from './transfer.ts';
import { transfersOf } from './transfers.ts';

/**
 * Maximum size of a trace in characters. A longer run retains only its last messages and output, but all of its faults.
 */
const TRACE_LENGTH_MAX = 8_000_000;
/** A message that has not arrived counts as lost if it was sent this long before the end, and otherwise as in flight. */
const IN_FLIGHT_MS_MAX = 200;

/** Saves a run as a trace that the studio shows. */
export async function saveTrace(run: RunRecord, path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, formatTrace(traceOf(run)));
}

/**
 * Saves a trace in the temporary directory, and returns its path. The name has a content hash, so a recurring failure
 * adds no files.
 */
export async function saveTemporaryTrace(run: RunRecord): Promise<string> {
  const text = formatTrace(traceOf(run));
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 8);
  const path = join(tmpdir(), `coterie-seed-${run.seed}-${hash}.trace`);
  // Write and then rename: the directory is shared, and a rename does not follow a symlink that someone else has put
  // there.
  const partial = `${path}.${randomUUID()}`;
  try {
    await writeFile(partial, text, { flag: 'wx', mode: 0o600 });
    await rename(partial, path);
  } finally {
    await rm(partial, { force: true });
  }
  return path;
}

export function traceOf(run: RunRecord): Trace {
  const { seed, failure } = run;
  return {
    header: {
      format: 'coterie-trace',
      version: 1,
      writtenBy: VERSION,
      origin: 'sim',
      subject: 'simulation',
      seed,
      // The studio reads the text before the first colon as the name of the violated property.
      ...(failure !== null && { reason: `correctness: ${asDetail(failure.summary)}` }),
      hasStates: true,
    },
    steps: bounded(new StepWriter(withoutInternalFrames(run)).write()),
  };
}

function bounded(steps: readonly TraceStep[]): readonly TraceStep[] {
  let length = 0;
  const lastOmitted = steps.findLastIndex((step) => {
    length += formatLine(step).length;
    return length > TRACE_LENGTH_MAX;
  });
  if (lastOmitted === -1) return steps;
  const text = 'The run is long: messages and output before this time are left out.';
  return [
    ...steps.slice(0, lastOmitted + 1).filter((step) => !('process' in step || 'message' in step)),
    { at: steps[lastOmitted]?.at ?? 0, type: 'note', text },
    ...steps.slice(lastOmitted + 1),
  ];
}

interface Partition {
  readonly links: readonly DirectedLink[];
  readonly endsAtMs: number;
}

class StepWriter {
  readonly #run: RunRecord;
  readonly #endMs: number;
  readonly #steps: TraceStep[] = [];
  /**
   * The effects of each machine's latest trace step. Messages that the machine sends at the same instant are added to
   * them.
   */
  readonly #latest = new Map<NodeId, { readonly at: number; readonly effects: Effect[] }>();
  /** The current partitions, in the order in which they end. */
  readonly #partitions: Partition[] = [];

  constructor(run: RunRecord) {
    this.#run = run;
    this.#endMs = run.failure?.atMs ?? run.events.at(-1)?.atMs ?? 0;
  }

  write(): TraceStep[] {
    const { events, failure } = this.#run;
    const transfers = transfersOf(this.#run);
    const sent = Map.groupBy(transfers, ({ sentIn }) => sentIn);
    const received = Map.groupBy(transfers, ({ receivedIn }) => receivedIn);
    const faults = Map.groupBy(describeFaults(this.#run, transfers), ({ startedIn }) => startedIn);
    for (const fault of faults.get(-1) ?? []) this.#addFault(0, fault);
    for (const [index, event] of events.entries()) {
      const at = event.atMs;
      this.#healUntil(at);
      this.#addEvent(event);
      for (const fault of faults.get(index) ?? []) this.#addFault(at, fault);
      for (const transfer of sent.get(index) ?? []) this.#addSend(at, transfer);
      for (const transfer of received.get(index) ?? []) {
        this.#addStep(at, transfer.to, { type: 'message', from: address(transfer.from), message: messageOf(transfer) });
      }
    }
    this.#healUntil(this.#endMs);
    const text =
      failure === null
        ? 'the run passes'
        : `the run fails: ${printable(asDetail(failure.summary).replace(/\n.*/s, ''))}`;
    this.#steps.push({ at: this.#endMs, type: 'note', text });
    return this.#steps;
  }

  #addEvent(event: RunEvent): void {
    const at = event.atMs;
    if (event.type === 'boot' || event.type === 'crash') {
      this.#steps.push({ at, node: event.machine, type: event.type });
      this.#latest.delete(event.machine);
    } else if (event.type === 'output' || event.type === 'exit') {
      const text = asDetail(event.type === 'exit' ? describeExit(event) : `${event.stream}: ${event.text}`);
      const update: StateUpdate =
        event.type === 'exit' ? [['exitCode'], event.code] : [[event.stream], asDetail(event.text)];
      const effects = this.#addStep(at, event.machine, { type: 'timer', timer: printable(asLabel(text)) }, [update]);
      effects.push({ type: 'output', output: text, early: false });
    }
  }

  #addSend(at: number, transfer: Transfer): void {
    const { from, to, receivedIn } = transfer;
    const message = messageOf(transfer);
    const latest = this.#latest.get(from);
    const effects =
      latest?.at === at ? latest.effects : this.#addStep(at, from, { type: 'timer', timer: UNKNOWN_CAUSE });
    effects.push({ type: 'send', to: address(to), message, early: false });
    if (receivedIn === null && this.#endMs - at > IN_FLIGHT_MS_MAX) {
      this.#steps.push({ at, type: 'lost', from: address(from), to: address(to), message, reason: 'it never arrives' });
    }
  }

  /** Appends a trace step, and returns its list of effects for the caller to fill. */
  #addStep(at: number, machine: NodeId, event: Event, updates?: readonly StateUpdate[]): Effect[] {
    const effects: Effect[] = [];
    this.#steps.push({ at, process: address(machine), event, choices: [], effects, ...(updates && { updates }) });
    this.#latest.set(machine, { at, effects });
    return effects;
  }

  #addFault(at: number, { fault, text }: DescribedFault): void {
    if (fault.type === 'partition') {
      this.#partitions.push({ links: fault.links, endsAtMs: at + fault.forMs });
      this.#partitions.sort((a, b) => a.endsAtMs - b.endsAtMs);
    }
    this.#steps.push({
      at,
      type: 'note',
      text: printable(text),
      ...(fault.type === 'partition' && { cut: this.#cut() }),
    });
  }

  #healUntil(atMs: number): void {
    for (let [first] = this.#partitions; first !== undefined && first.endsAtMs <= atMs; [first] = this.#partitions) {
      this.#partitions.shift();
      this.#steps.push({ at: first.endsAtMs, type: 'note', text: 'a partition heals', cut: this.#cut() });
    }
  }

  #cut(): DirectedLink[] {
    return this.#partitions.flatMap(({ links }) => links);
  }
}

function messageOf({ label, details }: Transfer): Message {
  return { type: printable(label), ...details };
}
