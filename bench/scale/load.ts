/** The store and its callers, which are the same in the simulator and in real processes. */
import assert from 'node:assert/strict';
import { type Message, type NodeDefinition, type NodeId, Random } from '../../src/exports/kernel.ts';
import { type CallOutcome, membershipOf } from '../../src/exports/protocols.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import { fromByteString } from '../../src/store/api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../src/store/api/command_pb.ts';
import { TRUSTED } from '../../src/store/machine/auth/principal.ts';
import { toGatewayMessage } from '../../src/store/machine/node.ts';
import { GATEWAY } from '../../src/store/machine/process-names.ts';
import { put, txn } from '../../src/store/machine/requests.ts';
import { ROUTER } from '../../src/store/sharding/map.ts';
import { shardableNode } from '../../src/store/sharding/node.ts';
import type { Route } from '../../src/store/sharding/router/router.ts';

export interface Load {
  readonly nodes: number;
  /** Percentage of requests that are cross-shard transactions, or null for an unsharded store. */
  readonly across: number | null;
  /** Callers per node, each with one request in flight. */
  readonly callers: number;
}

/** Cumulative counters over all nodes. */
export interface Reading {
  readonly answered: number;
  readonly busyUs: number;
}

const VALUE = new Uint8Array(256);
const KEYS_PER_GROUP = 100_000;
const TIMEOUT_MS = 60_000;

export function namesOf({ nodes }: Load): NodeId[] {
  return Array.from({ length: nodes }, (_, index) => `n${index}`);
}

/** Uses long timeouts, because real processes share this machine's cores and must not suspect each other. */
export function nodeFor(load: Load): NodeDefinition {
  const names = namesOf(load);
  const initial = { ...membershipOf(names.slice(0, 3)), learners: names.slice(3), format: FORMAT };
  return shardableNode({ initial, timing: { electionMs: 1_000, retryMs: 1_000 } });
}

/** Returns the request that shards the store. Splits are disabled, so that a run measures a steady state. */
export function growthFor(load: Load): Route {
  const bounds = Array.from({ length: groupsOf(load) - 1 }, (_, index) => prefixOf(index + 1));
  const wish = { type: 'grow', settings: { bounds, splitLoad: Number.MAX_SAFE_INTEGER } } as const;
  return { type: 'route', id: 0, job: { type: 'wish', wish }, timeoutMs: TIMEOUT_MS };
}

function groupsOf({ nodes }: Load): number {
  return Math.max(2, nodes);
}

function prefixOf(group: number): string {
  return String(group).padStart(3, '0');
}

/** One node's closed-loop callers, which write to random shards. */
export class Callers {
  answered = 0;
  #lastId = 0;
  readonly #load: Load;
  readonly #random: Random;
  readonly #deliver: (process: string, message: Message) => void;

  constructor(load: Load, node: NodeId, deliver: (process: string, message: Message) => void) {
    this.#load = load;
    this.#random = new Random(node);
    this.#deliver = deliver;
  }

  begin(): void {
    for (let caller = 0; caller < this.#load.callers; caller += 1) this.#ask();
  }

  onOutput(process: string, output: unknown): void {
    const outcome = output as CallOutcome;
    if (process !== ROUTER && process !== GATEWAY) return;
    assert(outcome.type === 'answered', 'a request was not answered');
    if (outcome.id === 0) return assert.equal(outcome.reply, null);
    assert.notEqual((outcome.reply as StoreResponse).type, 'refused');
    this.answered += 1;
    this.#ask();
  }

  #ask(): void {
    this.#lastId += 1;
    const [request, id, timeoutMs] = [this.#draw(), this.#lastId, TIMEOUT_MS];
    const route: Route = { type: 'route', id, job: { type: 'request', request, principal: TRUSTED }, timeoutMs };
    if (this.#load.across === null) this.#deliver(GATEWAY, Object.assign(toGatewayMessage(request), { id, timeoutMs }));
    else this.#deliver(ROUTER, route);
  }

  #draw(): StoreRequest {
    const [random, groups] = [this.#random, groupsOf(this.#load)];
    const putIn = (group: number) => put(fromByteString(prefixOf(group) + random.integer(KEYS_PER_GROUP)), VALUE);
    const first = random.integer(groups);
    if (random.integer(100) >= (this.#load.across ?? 0)) return putIn(first);
    return txn([], [putIn(first), putIn((first + 1 + random.integer(groups - 1)) % groups)]);
  }
}
