import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { keyOf, type SentMessage } from '../../kernel/node.ts';
import type { Effect, Message } from '../../kernel/process.ts';
import type { MessageFate, ProcessStep, Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { stepNumberAt } from '../../lab/scenarios/step-numbers.ts';
import { staysDown } from '../../protocols/recovery.ts';
import { type Definitions, diskLossOf } from './node-faults.ts';

/** The kinds of step in a trace. */
export const StepKind = {
  message: 0,
  timer: 1,
  start: 2,
  recover: 3,
  boot: 4,
  crash: 5,
  flush: 6,
  /** The network loses, duplicates, delays or corrupts a message. */
  fate: 7,
  note: 8,
  /** A part of a boot after which the node is still silent. */
  staysDown: 9,
  lostDisk: 10,
} as const;
export type StepKind = (typeof StepKind)[keyof typeof StepKind];

export const STARTS: readonly StepKind[] = [StepKind.boot, StepKind.start, StepKind.recover];

export const MessageEnd = {
  underWay: 0,
  arrived: 1,
  lost: 2,
} as const;
export type MessageEnd = (typeof MessageEnd)[keyof typeof MessageEnd];

/**
 * A columnar index of a trace, for drawing. Row i describes `trace.steps[i]`, which is step i + 1 in `Run.at`. The
 * index -1 means none.
 */
export interface Timeline {
  /** The nodes, in the top-to-bottom order of their lanes (horizontal lines) in the diagram. */
  readonly nodes: readonly NodeId[];
  /** Number of steps. */
  readonly count: number;
  /** The step number that users see for each row. It never decreases, and rows of one checker action share it. */
  readonly numbers: Float64Array;
  readonly atMs: Float64Array;
  /** For each step, the index in `nodes` of the node at which it happens, or -1 if the step belongs to no node. */
  readonly lane: Int16Array;
  /** The step's `StepKind`. */
  readonly kind: Uint8Array;
  /** The step's message or timer type, as an index into `types`. */
  readonly type: Uint16Array;
  /**
   * For each step, the index of the step that caused it by sending its message, setting its timer or booting its node.
   * -1 if unknown.
   */
  readonly cause: Int32Array;
  readonly messages: Messages;
  /** For each corrupted message, by its index in `messages`, the index of the step that corrupted it. */
  readonly corruptedIn: ReadonlyMap<number, number>;
  readonly cuts: readonly Cut[];
  /** Names of the message and timer types. Index 0 is the empty string. */
  readonly types: readonly string[];
}

/**
 * The messages between nodes, in the order sent, as parallel arrays with one element per message. A duplicated message
 * has two elements.
 */
export interface Messages {
  readonly count: number;
  /** Index of the step that sent the message, or -1 if the trace does not include the sender. */
  readonly sentIn: Int32Array;
  /**
   * Index of the step in which the message was delivered or lost, or -1 if it is still in flight at the end of the
   * trace.
   */
  readonly endedIn: Int32Array;
  /** The sender, as an index into `Timeline.nodes`. `to` is the receiver's index. */
  readonly from: Int16Array;
  readonly to: Int16Array;
  /** What became of the message, as a `MessageEnd` value. */
  readonly end: Uint8Array;
  /**
   * Index of the message's effect in the `effects` array of the step that sent it, or -1 if that step is not in the
   * trace.
   */
  readonly effect: Int32Array;
  /** 1 for the extra copy of a duplicated message, otherwise 0. */
  readonly isCopy: Uint8Array;
  /** The message type, as an index into `Timeline.types`. */
  readonly type: Uint16Array;
}

/** A one-way network partition between two nodes, from step index `beginsIn` (inclusive) to `endsIn` (exclusive). */
export interface Cut {
  readonly from: number;
  readonly to: number;
  readonly beginsIn: number;
  /** Index of the step that heals the partition, or -1 if it lasts to the end of the run. */
  readonly endsIn: number;
}

/** The sender of messages that come from outside the system. */
const OUTSIDE: NodeId = 'outside';

/**
 * Returns the message at an index of `timeline.messages`, or null if its sending step was not recorded.
 * @param at  if the first `at` steps have corrupted the message, returns the corrupted message. Default: 0.
 */
export function messageOf(
  { steps }: Trace,
  { messages, corruptedIn }: Timeline,
  row: number,
  at = 0,
): SentMessage | null {
  const fateIndex = corruptedIn.get(row) ?? at;
  const fate = fateIndex < at ? steps[fateIndex] : undefined;
  if (fate !== undefined && 'corrupted' in fate && fate.corrupted !== undefined)
    return { from: fate.from, to: fate.to, message: fate.corrupted };
  const step = steps[messages.sentIn[row] ?? -1];
  if (step === undefined || !('process' in step)) return null;
  const sent = step.effects[messages.effect[row] ?? -1];
  if (sent?.type === 'send') return { from: step.process, to: sent.to, message: sent.message };
  // The sending step produced an output, which a client received as a message. An output names no receiver, so take the
  // receiver and the message from the delivery step.
  const end = steps[messages.endedIn[row] ?? -1];
  if (end === undefined || !('process' in end) || end.event.type !== 'message') return null;
  return { from: step.process, to: end.process, message: end.event.message };
}

/** Builds the timeline in one pass over the trace, matching each delivery to its send and each step to its cause. */
export function timelineOf(trace: Trace, definitions: Definitions = new Map()): Timeline {
  const numbers = new Float64Array(trace.steps.length).map((_, row) => stepNumberAt(trace, row + 1));
  const timeline = { ...new Reader(trace.steps).read(), numbers };
  markNodeFaults(timeline, definitions, diskLossOf(trace.header));
  return timeline;
}

/** Changes the kind of the steps that stand for a permanent crash or a lost disk. */
function markNodeFaults(
  { nodes, count, lane, kind, type, types }: Timeline,
  definitions: Definitions,
  diskLoss: string | undefined,
): void {
  const lives = new Map<NodeId, number>();
  for (let row = 0; row < count; row += 1) {
    if (kind[row] === StepKind.message && types[type[row] ?? 0] === diskLoss) kind[row] = StepKind.lostDisk;
    const node = nodes[lane[row] ?? -1];
    if (node === undefined || !STARTS.includes(kind[row] as StepKind)) continue;
    const life = (lives.get(node) ?? 0) + Number(kind[row] === StepKind.boot);
    lives.set(node, life);
    if (staysDown(definitions.get(node), life)) kind[row] = StepKind.staysDown;
  }
}

/** Returns the number of steps in which the nodes first boot. The network may act on their messages in between. */
export function startupLength({ count, kind, lane, atMs }: Timeline): number {
  let length = 0;
  for (let row = 0; row < count; row += 1) {
    if (STARTS.includes(kind[row] as StepKind)) length = row + 1;
    else if (lane[row] !== -1 || atMs[row] !== atMs[0]) break;
  }
  return length;
}

/** Whether the node of a lane has crashed within the first `at` steps, and has not returned. */
export function isDownAt({ lane, kind }: Timeline, at: number, node: number): boolean {
  for (let row = at - 1; row >= 0; row -= 1) {
    if (lane[row] !== node) continue;
    if (kind[row] === StepKind.crash || kind[row] === StepKind.boot) return kind[row] === StepKind.crash;
  }
  return false;
}

interface Sent {
  readonly message: Message;
  readonly step: number;
  /** Index in the timeline's messages, or -1 for a message within one node. */
  readonly row: number;
}

class Reader {
  readonly #steps: readonly TraceStep[];
  readonly #lanes = new Map<NodeId, number>();
  readonly #types = new Map<string, number>([['', 0]]);
  /** In-flight messages by receiver and then sender, in the order sent. */
  readonly #inFlight = new Map<Address, Map<Address, Sent[]>>();
  /** For each process and timer key, the index of the step that last set the timer. */
  readonly #timers = new Map<Address, Map<string, number>>();
  /** Each process's outputs that no client has received yet. */
  readonly #outputs = new Map<
    Address,
    { readonly output: unknown; readonly step: number; readonly effect: number }[]
  >();
  readonly #corruptedIn = new Map<number, number>();
  readonly #boots = new Map<NodeId, number>();
  readonly #cuts: { from: number; to: number; beginsIn: number; endsIn: number }[] = [];
  readonly #sentIn: number[] = [];
  readonly #endedIn: number[] = [];
  readonly #from: number[] = [];
  readonly #to: number[] = [];
  readonly #end: number[] = [];
  readonly #effect: number[] = [];
  readonly #isCopy: number[] = [];
  readonly #type: number[] = [];

  constructor(steps: readonly TraceStep[]) {
    this.#steps = steps;
  }

  read(): Omit<Timeline, 'numbers'> {
    const count = this.#steps.length;
    const columns = {
      atMs: new Float64Array(count),
      lane: new Int16Array(count).fill(-1),
      kind: new Uint8Array(count),
      type: new Uint16Array(count),
      cause: new Int32Array(count).fill(-1),
    };
    for (let index = 0; index < count; index += 1) {
      const step = this.#steps[index] as TraceStep;
      columns.atMs[index] = step.at;
      if ('process' in step) {
        columns.lane[index] = this.#laneOf(nodeOf(step.process));
        columns.kind[index] = StepKind[step.event.type];
        columns.type[index] = this.#typeOf(step);
        columns.cause[index] = this.#causeOf(step, index);
        for (let at = 0; at < step.effects.length; at += 1) {
          const effect = step.effects[at] as Effect;
          if (effect.type === 'send') this.#send(step.process, effect.to, effect.message, index, at);
          else if (effect.type === 'setTimer') this.#timersOf(step.process).set(keyOf(effect.timer), index);
          else if (effect.type === 'output') this.#recordOutput(step.process, effect.output, index, at);
        }
      } else if ('node' in step) {
        columns.lane[index] = this.#laneOf(step.node);
        columns.kind[index] = step.type === 'boot' || step.type === 'crash' ? StepKind[step.type] : StepKind.flush;
        if (step.type === 'boot') this.#boots.set(step.node, index);
        // A boot follows no crash if it ends a gap in a recording.
        if (step.type === 'crash' || step.type === 'boot') this.#crash(step.node);
      } else if (step.type === 'note') {
        columns.kind[index] = StepKind.note;
        if (step.cut !== undefined) this.#cut(step.cut, index);
      } else {
        columns.kind[index] = StepKind.fate;
        columns.type[index] = this.#indexOf(step.message.type);
        columns.cause[index] = this.#onFate(step, index);
      }
    }
    return {
      nodes: [...this.#lanes.keys()],
      count,
      ...columns,
      messages: {
        count: this.#sentIn.length,
        sentIn: Int32Array.from(this.#sentIn),
        endedIn: Int32Array.from(this.#endedIn),
        from: Int16Array.from(this.#from),
        to: Int16Array.from(this.#to),
        end: Uint8Array.from(this.#end),
        effect: Int32Array.from(this.#effect),
        isCopy: Uint8Array.from(this.#isCopy),
        type: Uint16Array.from(this.#type),
      },
      corruptedIn: this.#corruptedIn,
      cuts: this.#cuts,
      types: [...this.#types.keys()],
    };
  }

  #laneOf(node: NodeId): number {
    let lane = this.#lanes.get(node);
    if (lane === undefined) {
      lane = this.#lanes.size;
      this.#lanes.set(node, lane);
    }
    return lane;
  }

  #indexOf(type: string): number {
    let index = this.#types.get(type);
    if (index === undefined) {
      index = this.#types.size;
      this.#types.set(type, index);
    }
    return index;
  }

  #typeOf({ event }: ProcessStep): number {
    if (event.type === 'message') return this.#indexOf(event.message.type);
    if (event.type !== 'timer') return 0;
    return this.#indexOf(typeof event.timer === 'string' ? event.timer : event.timer.type);
  }

  #causeOf({ process, event }: ProcessStep, index: number): number {
    switch (event.type) {
      case 'message':
        return this.#arrive(event.from, process, event.message, index);
      case 'timer':
        return this.#timersOf(process).get(keyOf(event.timer)) ?? -1;
      case 'start':
      case 'recover':
        return this.#boots.get(nodeOf(process)) ?? -1;
      default:
        return event satisfies never;
    }
  }

  #timersOf(process: Address): Map<string, number> {
    const timers = this.#timers.get(process) ?? new Map<string, number>();
    this.#timers.set(process, timers);
    return timers;
  }

  #crash(node: NodeId): void {
    for (const at of this.#timers.keys()) if (nodeOf(at) === node) this.#timers.delete(at);
  }

  #send(from: Address, to: Address, message: Message, step: number, effect: number): void {
    const row = nodeOf(from) === nodeOf(to) ? -1 : this.#begin(from, to, message, step, effect);
    this.#queueOf(from, to).push({ message, step, row });
  }

  #begin(from: Address, to: Address, message: Message, step: number, effect: number, isCopy = 0): number {
    this.#sentIn.push(step);
    this.#endedIn.push(-1);
    this.#from.push(this.#laneOf(nodeOf(from)));
    this.#to.push(this.#laneOf(nodeOf(to)));
    this.#end.push(MessageEnd.underWay);
    this.#effect.push(effect);
    this.#isCopy.push(isCopy);
    return this.#type.push(this.#indexOf(message.type)) - 1;
  }

  #queueOf(from: Address, to: Address): Sent[] {
    let queues = this.#inFlight.get(to);
    if (queues === undefined) {
      queues = new Map();
      this.#inFlight.set(to, queues);
    }
    let queue = queues.get(from);
    if (queue === undefined) {
      queue = [];
      queues.set(from, queue);
    }
    return queue;
  }

  #arrive(from: Address, to: Address, message: Message, index: number): number {
    const sent = this.#take(from, to, message);
    if (sent !== undefined) {
      this.#finish(sent.row, index, MessageEnd.arrived);
      return sent.step;
    }
    if (nodeOf(from) === nodeOf(to) || nodeOf(from) === OUTSIDE) return -1;
    const output = this.#takeOutput(from, message);
    if (output !== undefined) {
      this.#finish(this.#begin(from, to, message, output.step, output.effect), index, MessageEnd.arrived);
      return output.step;
    }
    // This delivery matches no message in flight. Either the model's network has redelivered an old message, or the
    // sender is a cluster member whose steps are not in the trace.
    const first = this.#boots.has(nodeOf(from)) ? this.#findFinished(from, to, message) : -1;
    const step = this.#sentIn[first] ?? -1;
    const row = this.#begin(from, to, message, step, this.#effect[first] ?? -1, first === -1 ? 0 : 1);
    this.#finish(row, index, MessageEnd.arrived);
    return step;
  }

  #recordOutput(process: Address, output: unknown, step: number, effect: number): void {
    const outputs = this.#outputs.get(process);
    if (outputs === undefined) this.#outputs.set(process, [{ output, step, effect }]);
    else outputs.push({ output, step, effect });
  }

  #takeOutput(from: Address, message: Message): { readonly step: number; readonly effect: number } | undefined {
    const outputs = this.#outputs.get(from) ?? [];
    const at = outputs.findIndex(({ output }) => equal(output, message));
    return at === -1 ? undefined : outputs.splice(at, 1)[0];
  }

  /** Returns the index of the last equal message that was sent, or -1. */
  #findFinished(from: Address, to: Address, message: Message): number {
    return this.#sentIn.findLastIndex((sentIn, row) => {
      const step = this.#steps[sentIn];
      if (step === undefined || !('process' in step) || step.process !== from) return false;
      const sent = step.effects[this.#effect[row] ?? -1];
      return sent?.type === 'send' && sent.to === to && equal(sent.message, message);
    });
  }

  /** Removes and returns the oldest equal in-flight message, or the newest if `isLast` is set. */
  #take(from: Address, to: Address, message: Message, isLast = false): Sent | undefined {
    const queue = this.#queueOf(from, to);
    const at = isLast ? queue.findLastIndex((sent) => equal(sent.message, message)) : firstLike(queue, message);
    if (at === 0) return queue.shift();
    return at === -1 ? undefined : queue.splice(at, 1)[0];
  }

  #finish(row: number, step: number, end: MessageEnd): void {
    if (row === -1) return;
    this.#endedIn[row] = step;
    this.#end[row] = end;
  }

  #onFate({ at, type, from, to, message, corrupted }: MessageFate, index: number): number {
    const queue = this.#queueOf(from, to);
    // If several equal messages are in flight, decide which one this fault applies to. The simulator injects random
    // faults at send time, so a fault with the timestamp of the latest send applies to the newest message. A later
    // fault applies to the oldest.
    const isNew = this.#steps[queue.at(-1)?.step ?? -1]?.at === at;
    const sent = this.#take(from, to, message, isNew);
    if (sent === undefined) return type === 'duplicated' ? this.#resend(from, to, message) : -1;
    if (type === 'lost') {
      this.#finish(sent.row, index, MessageEnd.lost);
      return sent.step;
    }
    if (corrupted !== undefined) this.#corruptedIn.set(sent.row, index);
    queue.push(corrupted === undefined ? sent : { ...sent, message: corrupted });
    if (type === 'duplicated') {
      const row = this.#begin(from, to, message, sent.step, this.#effect[sent.row] ?? -1, 1);
      queue.push({ ...sent, row });
      const corruptedIn = this.#corruptedIn.get(sent.row);
      if (corruptedIn !== undefined) this.#corruptedIn.set(row, corruptedIn);
    }
    return sent.step;
  }

  /** Puts a copy of a message that has arrived or was lost in flight again. Returns the step that sent it, or -1. */
  #resend(from: Address, to: Address, message: Message): number {
    const original = this.#findFinished(from, to, message);
    const step = this.#sentIn[original];
    if (step === undefined) return -1;
    const row = this.#begin(from, to, message, step, this.#effect[original] ?? -1, 1);
    this.#queueOf(from, to).push({ message, step, row });
    return step;
  }

  /** Records that, from step `index` onward, the given links are partitioned and all other links are healed. */
  #cut(links: readonly (readonly [NodeId, NodeId])[], index: number): void {
    const left = new Set(links.map(([from, to]) => `${this.#laneOf(from)} ${this.#laneOf(to)}`));
    for (const cut of this.#cuts) {
      if (cut.endsIn === -1 && !left.delete(`${cut.from} ${cut.to}`)) cut.endsIn = index;
    }
    for (const link of left) {
      const [from = -1, to = -1] = link.split(' ').map(Number);
      this.#cuts.push({ from, to, beginsIn: index, endsIn: -1 });
    }
  }
}

/** Finds a message in a queue. Contents are compared only if several messages have the same type, which is rare. */
function firstLike(queue: readonly Sent[], message: Message): number {
  let first = -1;
  for (let at = 0; at < queue.length; at += 1) {
    if (queue[at]?.message.type !== message.type) continue;
    if (first !== -1) return queue.findIndex((sent) => equal(sent.message, message));
    first = at;
  }
  return first;
}
