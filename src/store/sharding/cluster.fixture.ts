import assert from 'node:assert/strict';
import { type Address, address, type NodeId, processOf } from '../../exports/kernel.ts';
import { type CallOutcome, membershipOf } from '../../exports/protocols.ts';
import { Simulation, type SimulationOptions } from '../../exports/sim.ts';
import { FORMAT } from '../../kernel/version.ts';
import type { StoreRequest, StoreResponse } from '../api/command_pb.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { toGatewayMessage } from '../machine/node.ts';
import type { Unfinished } from '../machine/outcome.ts';
import { GATEWAY } from '../machine/process-names.ts';
import { CORE, NO_MAP, ROUTER, type StoreMap, shardsForSpan } from './map.ts';
import type { MapChange } from './messages.ts';
import { shardableNode } from './node.ts';
import type { Job } from './router/jobs.ts';
import { Router } from './router/router.ts';
import { singleKeySpan } from './txn/read-write-set.ts';
import type { RunJob } from './watch/watches.ts';

export const NODES: readonly NodeId[] = ['a', 'b', 'c'];
const TIMEOUT_MS = 20_000;

/** Simulates a three-node store that a test shards and splits by hand. */
export class SimulatedCluster {
  readonly simulation: Simulation;
  readonly #outcomes = new Map<number, CallOutcome>();
  readonly #callbacks = new Map<number, (outcome: CallOutcome) => void>();
  #lastId = 0;

  constructor(options: Partial<SimulationOptions> = {}) {
    const definition = shardableNode({ initial: { ...membershipOf(NODES), format: FORMAT } });
    this.simulation = new Simulation({
      seed: 1,
      nodes: new Map(NODES.map((node) => [node, definition])),
      onOutput: (output, { from }) => {
        this.onOutput(output, from);
        const outcome = output as CallOutcome;
        if ([ROUTER, GATEWAY].includes(processOf(from))) this.#outcomes.set(outcome.id, outcome);
        const callback = processOf(from) === ROUTER ? this.#callbacks.get(outcome.id) : undefined;
        if (callback !== undefined) this.simulation.at(this.simulation.nowMs, () => callback(outcome));
      },
      ...options,
    });
  }

  /** Hook with which a subclass handles process outputs, as a real member's host would. */
  protected onOutput(_output: unknown, _from: Address): void {}

  get map(): StoreMap {
    const router = this.simulation.process(address('a', ROUTER));
    return router instanceof Router ? router.map : NO_MAP;
  }

  /** Starts sharding, into ranges with these bounds or into this number of hash partitions. */
  grow(into: readonly string[] | number): void {
    const [bounds, shards] = typeof into === 'number' ? (['hashed', into] as const) : [into, into.length + 1];
    this.#change({ type: 'grow', bounds, replicas: Array.from({ length: shards + 1 }, () => NODES) });
  }

  /** Waits for earlier splits and merges to finish, and then starts a split. */
  split(at: string): void {
    this.settle();
    const [shard] = shardsForSpan(this.map, singleKeySpan(at));
    assert(shard !== undefined);
    this.#change({ type: 'split', shard, at, replicas: NODES });
  }

  /** Waits for earlier splits and merges to finish, and then starts the merge that removes the boundary `at`. */
  merge(at: string): void {
    this.settle();
    const [left, right] = [
      this.map.shards.find(({ to }) => to === at),
      this.map.shards.find(({ from }) => from === at),
    ];
    assert(left !== undefined && right !== undefined);
    this.#change({ type: 'merge', left, right, replicas: NODES, isAutomatic: false });
  }

  settle(): void {
    this.until(() => this.map.shards.length > 0 && this.map.splits.length === 0 && !this.map.merges?.length);
  }

  #change(command: MapChange): void {
    const { version } = this.map;
    this.reply(this.begin({ type: 'order', group: CORE, command }));
    this.until(() => this.map.version > version);
  }

  /** Sends a request to the core, or to the router once the store is sharded. */
  call(request: StoreRequest, node: NodeId = 'a', principal: string = TRUSTED): StoreResponse {
    const message = toGatewayMessage(request, { principal });
    if (message.type === 'refused') return message;
    if (this.map.shards.length === 0 || request.type === 'auth' || request.type === 'setAlarm') {
      const response = this.reply<StoreResponse | Unfinished>(this.#deliver(node, GATEWAY, message));
      if (response.type === 'unfinished')
        return this.reply(this.begin({ type: 'tell', request, outcome: response.outcome }, node));
      if (response.type !== 'refused' || response.code !== 'moved') return response;
    }
    return this.reply(this.begin({ type: 'request', request, principal }, node));
  }

  begin(job: Job, node: NodeId = 'a', timeoutMs: number = TIMEOUT_MS): number {
    return this.#deliver(node, ROUTER, { type: 'route', job, timeoutMs });
  }

  /** Returns a function that runs router jobs at a node, until that node crashes. */
  runnerAt(node: NodeId): RunJob {
    const life = this.simulation.life(node);
    const isAlive = () => this.simulation.isUp(node) && this.simulation.life(node) === life;
    return <Reply>(job: Job, timeoutMs: number, then: (reply: Reply | null) => void) => {
      if (!isAlive()) return () => {};
      const id = this.#deliver(node, ROUTER, { type: 'route', job, timeoutMs });
      this.#callbacks.set(id, (outcome) => then(outcome.type === 'answered' ? (outcome.reply as Reply) : null));
      return () => isAlive() && this.#deliver(node, ROUTER, { type: 'cancel', id });
    };
  }

  #deliver<Message extends { type: string }>(node: NodeId, process: string, message: Message): number {
    this.#lastId += 1;
    this.simulation.deliver(node, process, { id: this.#lastId, timeoutMs: TIMEOUT_MS, ...message });
    return this.#lastId;
  }

  /** Calls back when a router job has succeeded or failed. */
  onOutcome(id: number, callback: (outcome: CallOutcome) => void): void {
    this.#callbacks.set(id, callback);
  }

  /** Waits until a router job has succeeded or failed, and returns its outcome. */
  outcome(id: number): CallOutcome {
    this.until(() => this.#outcomes.has(id));
    const outcome = this.#outcomes.get(id);
    assert(outcome !== undefined);
    return outcome;
  }

  reply<Reply = StoreResponse>(id: number): Reply {
    const outcome = this.outcome(id);
    assert(outcome.type === 'answered', `the call has ended as ${outcome.type}`);
    return outcome.reply as Reply;
  }

  wait(ms: number): void {
    this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }

  until(holds: () => boolean): void {
    if (!holds())
      assert.equal(this.simulation.run({ until: holds, untilMs: this.simulation.nowMs + 2 * TIMEOUT_MS }), 'condition');
  }
}
