import type { NodeId } from '../../../../kernel/address.ts';
import type { Random } from '../../../../kernel/random.ts';
import { CLIENTS } from '../../../../lab/scenarios/protocol.ts';
import type { CallOutcome } from '../../../../replication/sessions/session-messages.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import type { StoreResult } from '../../../machine/outcome.ts';
import { ROUTER } from '../../../sharding/map.ts';
import { membersAmong } from '../liveness.ts';
import type { OutsideCalls } from '../shards/outside-calls.ts';
import { clientsIn } from '../shards/spec.ts';
import { requestAt } from './workload.ts';

/** Work that goes on while the simulation runs. Each step yields a description of the progress that is still missing. */
export type Progress = Generator<string, void, void>;

/** A request that must succeed, however often it has to be sent. */
export interface Probe {
  readonly name: string;
  /** Builds the request for one attempt. */
  readonly request: () => StoreRequest;
  /** Returns whether a response counts as success. Default: any response but an error. */
  readonly accepts?: (response: StoreResult) => boolean;
  /** The user who sends the request, which must not write. Default: the simulated clients, whose history is checked. */
  readonly principal?: string;
}

const TIMEOUT_MS = 2_000;

/** Sends probes to the members of a simulated store. */
export class Prober {
  readonly #calls: OutsideCalls;
  readonly #random: Random;

  constructor(calls: OutsideCalls, random: Random) {
    this.#calls = calls;
    this.#random = random;
  }

  get members(): NodeId[] {
    const { simulation } = this.#calls;
    return membersAmong(simulation, simulation.nodes);
  }

  /** Sends a request of the simulated clients, and does not wait for the response. */
  send(client: string, request: StoreRequest, node: NodeId = this.#random.pick(this.members)): void {
    this.#calls.simulation.deliver(CLIENTS, '', requestAt(node, client, request).message);
  }

  /** Runs the probes concurrently until all have succeeded. */
  *complete(probes: readonly Probe[]): Progress {
    for (let running = probes.map((probe) => this.#retry(probe)); ;) {
      const steps = running.map((progress) => progress.next());
      running = running.filter((_, index) => !steps[index]?.done);
      const missing = steps.find(({ done }) => !done)?.value;
      if (missing === undefined) return;
      yield missing;
    }
  }

  /**
   * Retries a probe until it succeeds. It stays with one node while that is a member, so that a healthy node cannot
   * hide one that is stuck.
   */
  *#retry(probe: Probe): Progress {
    const { name, accepts = ({ type }) => type !== 'refused' } = probe;
    for (let node: NodeId | null = null; ;) {
      if (node === null || !this.members.includes(node)) node = this.#random.pick(this.members);
      const poll =
        probe.principal === undefined ? this.#asClient(probe, node) : this.#asUser(probe, probe.principal, node);
      let response: StoreResult | null | undefined;
      while (response === undefined) {
        yield `the ${name} at ${node} did not complete`;
        response = poll();
      }
      if (response !== null && accepts(response)) return;
    }
  }

  /** Returns a function that gives the response, null if the attempt has failed, or undefined while it is in flight. */
  #asClient(probe: Probe, node: NodeId): () => StoreResult | null | undefined {
    const request = probe.request();
    this.send(probe.name, request, node);
    return () => {
      const { busy, exchanges } = clientsIn(this.#calls.simulation);
      if (busy.has(probe.name)) return undefined;
      return [...exchanges.values()].findLast((exchange) => exchange.request === request)?.response ?? null;
    };
  }

  #asUser(probe: Probe, principal: string, node: NodeId): () => StoreResult | null | undefined {
    const { simulation } = this.#calls;
    const giveUpAtMs = simulation.nowMs + 2 * TIMEOUT_MS;
    let response: StoreResult | null | undefined;
    const job = { type: 'request', request: probe.request(), principal };
    this.#calls.call(node, ROUTER, { type: 'route', job, timeoutMs: TIMEOUT_MS }, (outcome: CallOutcome) => {
      response = outcome.type === 'answered' ? (outcome.reply as StoreResult) : null;
    });
    return () => (response === undefined && simulation.nowMs > giveUpAtMs ? null : response);
  }
}
