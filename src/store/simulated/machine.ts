import {
  type Address,
  address,
  type NodeDefinition,
  type NodeId,
  nodeOf,
  Process,
  Random,
} from '../../kernel/index.ts';
import type { Simulation } from '../../runtimes/sim/index.ts';
import type { Clock } from '../client/clock.ts';
import { type Answered, type Asked, DOOR } from './door.ts';

/** The program on a machine wants something to happen there. */
type Wanted =
  | { readonly type: 'ask'; readonly member: NodeId; readonly what: Asked }
  | { readonly type: 'wait'; readonly id: number; readonly ms: number }
  | { readonly type: 'stop'; readonly id: number };

/** Tells the program on a machine what has happened. */
export type Happened =
  | { readonly type: 'elapsed'; readonly id: number }
  | { readonly type: 'broken'; readonly member: NodeId }
  | Exclude<Answered, { type: 'broken' }>;

type Elapse = { readonly type: 'elapse'; readonly id: number };

/** Stands between a program and the simulated world: all that reaches the program does so when its machine runs. */
class Gate extends Process<Wanted | Asked | Answered, Elapse, never, Happened> {
  override onMessage(from: Address, message: Wanted | Asked | Answered): void {
    switch (message.type) {
      case 'ask':
        return this.send(address(message.member, DOOR), message.what);
      case 'wait':
        return this.setTimer({ type: 'elapse', id: message.id }, message.ms);
      case 'stop':
        return this.cancelTimer({ type: 'elapse', id: message.id });
      case 'broken':
        return this.output({ type: 'broken', member: nodeOf(from) });
      case 'connected':
      case 'ended':
      case 'changes':
        return this.output(message);
      default:
        return; // for members
    }
  }

  override onTimer({ id }: Elapse): void {
    this.output({ type: 'elapsed', id });
  }
}

export const MACHINE: NodeDefinition = () => new Gate();

/** Simulated days begin here, and in every run at the same time. */
const EPOCH_MS = Date.UTC(2026, 0, 1);

/**
 * Is one life of a machine on which a program runs, as the program knows it. When it has crashed, nothing reaches that
 * program any more, and nothing comes of what it does.
 */
export class Machine {
  readonly name: NodeId;
  readonly clock: Clock;
  readonly #simulation: Simulation;
  readonly #life: number;
  /** Each listener waits for the results of the request with its number. */
  readonly #listeners = new Map<number, (happened: Happened) => void>();
  #next: number;

  constructor(name: NodeId, life: number, simulation: Simulation) {
    this.name = name;
    this.#simulation = simulation;
    this.#life = life;
    this.#next = life * NUMBERS_A_LIFE;
    const random = new Random(`${simulation.seed}/${name}/${life}`);
    const now = (): number => simulation.clockMs(name);
    this.clock = {
      now,
      date: () => new Date(EPOCH_MS + now()),
      random: () => random.between(0, 1),
      wait: (ms, signal) => this.#wait(ms, signal),
      after: (ms, call) => this.#after(ms, call),
      keepProcess: () => () => {},
    };
  }

  /** Tells whether something can still reach the program. */
  get isWaiting(): boolean {
    return this.#listeners.size > 0;
  }

  /** Asks a member, and hears everything that comes of it until the function returned is called. */
  ask(member: NodeId, what: WithoutId<Asked>, listener: (happened: Happened) => void): () => void {
    const id = this.#listen(listener);
    this.#want({ type: 'ask', member, what: { ...what, id } });
    return () => {
      if (this.#listeners.delete(id)) this.#want({ type: 'ask', member, what: { type: 'cancel', id } });
    };
  }

  onHappened(happened: Happened): void {
    if (happened.type !== 'broken') return this.#listeners.get(happened.id)?.(happened);
    for (const listener of [...this.#listeners.values()]) listener(happened);
  }

  #after(ms: number, call: () => void): () => void {
    const id = this.#listen(({ type }) => {
      if (type === 'elapsed' && this.#listeners.delete(id)) call();
    });
    this.#want({ type: 'wait', id, ms: Math.max(0, ms) });
    return () => {
      if (this.#listeners.delete(id)) this.#want({ type: 'stop', id });
    };
  }

  #wait(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const stop = this.#after(ms, () => {
        signal?.removeEventListener('abort', abort);
        resolve();
      });
      const abort = (): void => {
        stop();
        reject(signal?.reason);
      };
      signal?.addEventListener('abort', abort, { once: true });
    });
  }

  #listen(listener: (happened: Happened) => void): number {
    const id = this.#next;
    this.#next += 1;
    this.#listeners.set(id, listener);
    return id;
  }

  #want(wanted: Wanted): void {
    if (this.#simulation.life(this.name) <= this.#life) this.#simulation.deliver(this.name, '', wanted);
  }
}

/** Each life has so many numbers for its requests, so that none is taken for another life's. */
const NUMBERS_A_LIFE = 1e9;

type WithoutId<Message> = Message extends unknown ? Omit<Message, 'id'> : never;
