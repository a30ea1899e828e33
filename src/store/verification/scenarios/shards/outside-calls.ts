import { type Address, type NodeId, processOf } from '../../../../kernel/address.ts';
import type { Message } from '../../../../kernel/process.ts';
import type { CallOutcome } from '../../../../replication/sessions/session-messages.ts';
import type { Simulation } from '../../../../runtimes/sim/simulation.ts';
import { GATEWAY } from '../../../machine/process-names.ts';
import { ROUTER } from '../../../sharding/map.ts';
import type { Job } from '../../../sharding/router/jobs.ts';
import type { RunJob } from '../../../sharding/watch/watches.ts';

/** First call id. It is above the ids of the simulated clients and of native connections. */
const FIRST_ID = 2 ** 48;

/** Calls the gateways and routers of a simulation from outside any process, as a member's asynchronous code does. */
export class OutsideCalls {
  readonly simulation: Simulation;
  readonly #callbacks = new Map<number, (outcome: CallOutcome) => void>();
  #lastId = FIRST_ID;

  constructor(simulation: Simulation) {
    this.simulation = simulation;
  }

  /**
   * Sends a message to a process, and returns the call's id. `then` receives the outcome, unless the node crashes
   * first.
   */
  call<M extends Message>(node: NodeId, process: string, message: M, then: (outcome: CallOutcome) => void): number {
    this.#lastId += 1;
    this.#callbacks.set(this.#lastId, then);
    this.simulation.deliver(node, process, { ...message, id: this.#lastId });
    return this.#lastId;
  }

  /** Returns a function that runs router jobs at a node, until that node crashes. */
  runnerAt(node: NodeId): RunJob {
    const { simulation } = this;
    const life = simulation.life(node);
    const isAlive = (): boolean => simulation.isUp(node) && simulation.life(node) === life;
    return <Reply>(job: Job, timeoutMs: number, then: (reply: Reply | null) => void) => {
      if (!isAlive()) return () => undefined;
      const id = this.call(node, ROUTER, { type: 'route', job, timeoutMs }, (outcome) =>
        then(outcome.type === 'answered' ? (outcome.reply as Reply) : null),
      );
      return () => {
        if (isAlive()) simulation.deliver(node, ROUTER, { type: 'cancel', id });
      };
    };
  }

  /** Returns true if a process's output belongs to a pending call. The call's callback runs after the current step. */
  consume(from: Address, output: unknown): boolean {
    if (processOf(from) !== ROUTER && processOf(from) !== GATEWAY) return false;
    const outcome = output as CallOutcome | { readonly type: 'blocked'; readonly id: number };
    const callback = this.#callbacks.get(outcome.id);
    if (callback === undefined) return false;
    if (outcome.type === 'blocked') return true; // not final: the router keeps retrying
    this.#callbacks.delete(outcome.id);
    this.simulation.after(0, () => callback(outcome));
    return true;
  }
}
