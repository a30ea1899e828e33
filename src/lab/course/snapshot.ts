/** Converts the current state of a simulation into a state of the model checker. */
import { type Address, address, type NodeId } from '../../kernel/address.ts';
import { clone } from '../../kernel/data/clone.ts';
import { equal } from '../../kernel/data/equal.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { ProcessStep, TraceStep } from '../../kernel/traces/trace.ts';
import type { NodeState, SetTimer } from '../../runtimes/check/process/node-state.ts';
import { NEVER_BOOTED } from '../../runtimes/check/process/node-state.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import { bodyText } from '../external/reply.ts';

/** Returns a node's state. Records that are written but not yet synced count as durable. */
export function nodeStateOf(simulation: Simulation, node: NodeId): NodeState {
  const self = address(node);
  const pending = new PendingWork(self);
  for (const step of simulation.trace.steps) {
    if ('process' in step) {
      if (step.process === self) pending.apply(step);
    } else if (step.type === 'boot' && step.node === node) {
      pending.reset();
    }
  }
  const down = { ...NEVER_BOOTED, lives: null, records: new Map([['', pending.records]]) };
  const process = simulation.process(self);
  if (process === undefined) return down;
  const processes = new Map<string, AnyProcess>([['', clone(process)]]);
  return { ...down, up: true, processes, timers: pending.timers, local: pending.local };
}

/** The records, timers and messages to itself that a node has after the steps of its current incarnation. */
class PendingWork {
  records: unknown[] = [];
  timers: SetTimer[] = [];
  local: SentMessage[] = [];
  readonly #self: Address;

  constructor(self: Address) {
    this.#self = self;
  }

  reset(): void {
    [this.records, this.timers, this.local] = [[], [], []];
  }

  apply({ event, effects }: ProcessStep): void {
    if (event.type === 'recover') this.records.push(event.record);
    if (event.type === 'timer') this.#cancel(event.timer);
    if (event.type === 'message' && event.from === this.#self) this.local.shift();
    for (const effect of effects) {
      if (effect.type === 'persist') this.records.push(effect.record);
      if (effect.type === 'checkpoint') this.records = [...effect.records];
      if (effect.type === 'cancelTimer' || effect.type === 'setTimer') this.#cancel(effect.timer);
      if (effect.type === 'setTimer')
        this.timers.push({ process: '', timer: effect.timer, minMs: effect.minMs, maxMs: effect.maxMs, dueMs: 0 });
      if (effect.type === 'send' && effect.to === this.#self)
        this.local.push({ from: this.#self, to: this.#self, message: effect.message });
    }
  }

  #cancel(timer: unknown): void {
    this.timers = this.timers.filter((pending) => !equal(pending.timer, timer));
  }
}

/** Returns the messages that entered the network, and have neither arrived nor been lost. */
export function messagesInFlight(sent: readonly SentMessage[], steps: readonly TraceStep[]): SentMessage[] {
  const copies = new Map<string, { readonly sent: SentMessage; count: number }>();
  const add = ({ from, to, message }: SentMessage, count: number): void => {
    const key = `${from}/${to}/${bodyText(message)}`;
    const known = copies.get(key) ?? { sent: { from, to, message }, count: 0 };
    known.count += count;
    copies.set(key, known);
  };
  for (const each of sent) add(each, 1);
  for (const step of steps) {
    if ('process' in step) {
      if (step.event.type === 'message') add({ ...step.event, to: step.process }, -1);
    } else if ('message' in step && step.type !== 'delayed') {
      add(step, step.type === 'duplicated' ? 1 : -1);
      if (step.corrupted !== undefined) add({ ...step, message: step.corrupted }, 1);
    }
  }
  // Requests, replies and a node's messages to itself arrive without entering the network, so their count is negative.
  return [...copies.values()].flatMap(({ sent, count }) => new Array<SentMessage>(Math.max(0, count)).fill(sent));
}
