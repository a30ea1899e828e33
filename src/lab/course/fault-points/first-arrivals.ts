/**
 * Finds the first arrival of each kind of message between servers, without knowing what the messages mean.
 *
 * A type alone is too coarse: the heartbeat that reports a finished transfer has the type of all others. So a message is
 * described by its link, its form, and the names of the fields that differ from the previous such message. An arrival's
 * kind consists of that description, and those of the messages that the receiver sends in the same step.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { equalInOrder } from '../../../kernel/data/equal.ts';
import type { Message } from '../../../kernel/process.ts';
import type { ProcessStep, TraceStep } from '../../../kernel/traces/trace.ts';
import { formOf } from '../adversary.ts';

export interface Arrival {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message;
  /** Identifies the arrival in every run of a scenario, also when shrinking has left out requests. */
  readonly kind: string;
  /** The forms of the message and of the responses. Arrivals on different links and in different scenarios share it. */
  readonly category: string;
  /** Whether the receiver has sent a message or written to its disk. */
  readonly hasEffects: boolean;
}

/** The latest message of each type at each node, by node, and then by type and peer. */
type LatestMessages = Map<NodeId, Map<string, Message>>;

/** Reads each step of a growing trace once, so a test can ask after every step. */
export class FirstArrivals {
  /** The first arrivals since this object was created, in order. */
  readonly found: Arrival[] = [];
  readonly #isServer: (node: NodeId) => boolean;
  readonly #received: LatestMessages = new Map();
  readonly #sent: LatestMessages = new Map();
  readonly #kinds = new Set<string>();
  #stepsRead: number;

  /** @param steps  the steps so far, whose arrivals do not count */
  constructor(isServer: (node: NodeId) => boolean, steps: readonly TraceStep[]) {
    this.#isServer = isServer;
    for (const step of steps) this.#remember(step);
    this.#stepsRead = steps.length;
  }

  read(steps: readonly TraceStep[]): void {
    for (const step of steps.slice(this.#stepsRead)) {
      const arrival = 'process' in step ? this.#arrivalIn(step) : null;
      if (arrival !== null && !this.#kinds.has(arrival.kind)) {
        this.#kinds.add(arrival.kind);
        this.found.push(arrival);
      }
      this.#remember(step);
    }
    this.#stepsRead = steps.length;
  }

  /** Returns null for a repetition that has the same responses as before, such as a heartbeat in a stable system. */
  #arrivalIn({ process: to, event, effects }: ProcessStep): Arrival | null {
    if (event.type !== 'message') return null;
    const { from, message } = event;
    if (from === to || !this.#isServer(from) || !this.#isServer(to)) return null;
    const sends = effects.filter((effect) => effect.type === 'send');
    const changes = [
      changedFields(this.#received, to, from, message),
      ...sends.map((send) => changedFields(this.#sent, to, send.to, send.message)),
    ];
    const diskWrites = effects.flatMap(({ type }) => (type === 'persist' || type === 'checkpoint' ? type : []));
    if (diskWrites.length === 0 && changes.every((fields) => fields === '')) return null;
    const responses = new Set([...sends.map((send) => formOf(send.message)), ...diskWrites]);
    const category = `${formOf(message)} ${[...responses]}`;
    const kind = `${from} ${to} ${category} ${[...new Set(changes)].join(';')}`;
    return { from, to, message, kind, category, hasEffects: responses.size > 0 };
  }

  #remember(step: TraceStep): void {
    if (!('process' in step)) {
      if (step.type === 'boot') for (const latest of [this.#received, this.#sent]) latest.delete(step.node);
      return;
    }
    const { process, event, effects } = step;
    if (event.type === 'message') setLatest(this.#received, process, event.from, event.message);
    for (const effect of effects) if (effect.type === 'send') setLatest(this.#sent, process, effect.to, effect.message);
  }
}

function setLatest(latest: LatestMessages, node: NodeId, peer: NodeId, message: Message): void {
  const byType = latest.get(node) ?? new Map<string, Message>();
  latest.set(node, byType.set(`${message.type} ${peer}`, message));
}

function changedFields(latest: LatestMessages, node: NodeId, peer: NodeId, message: Message): string {
  const previous = new Map(Object.entries(latest.get(node)?.get(`${message.type} ${peer}`) ?? {}));
  return Object.entries(message)
    .flatMap(([name, value]) => (equalInOrder(value, previous.get(name)) ? [] : name))
    .join();
}
