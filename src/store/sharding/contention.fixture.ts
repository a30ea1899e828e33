import { membershipOf } from '../../exports/protocols.ts';
import { FORMAT } from '../../kernel/version.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { commandsIn } from './by-hand.fixture.ts';
import { NODES, SimulatedCluster } from './cluster.fixture.ts';
import { queryV6 } from './formats/requests.ts';
import { ROUTER } from './map.ts';
import { decodeEnvelope } from './messages.ts';
import { shardableNode } from './node.ts';
import type { RouterMessage } from './router/router.ts';

const TIMEOUT_MS = 600_000;

export interface Contention {
  /** Returns a caller's next request. `count` is the number of requests that have been sent before it. */
  readonly request: (caller: number, count: number) => StoreRequest;
  /** Requests to execute first. */
  readonly setup?: readonly StoreRequest[];
  /** Number of callers, each of which sends its next request when it has the reply to the last. */
  readonly callers: number;
  readonly routers: number;
  readonly commits: number;
  readonly roundTripMs?: number;
}

export interface ContentionCost {
  /** Average number of commands per commit. */
  readonly commands: number;
  /** Average number of lock-wait queries per commit. */
  readonly queries: number;
  readonly commitsPerSecond: number;
  readonly slowestMs: number;
}

/** Runs callers against four shards, which begin at the keys `g`, `m` and `t`, and measures them in virtual time. */
export function measureContention(contention: Contention): ContentionCost {
  const { request, setup = [], callers, routers, commits, roundTripMs = 0.5 } = contention;
  const names = [...NODES, ...Array.from({ length: routers - NODES.length }, (_, index) => `n${index}`)];
  const learners = names.slice(NODES.length);
  const node = shardableNode({ initial: { ...membershipOf(NODES), learners, format: FORMAT } });
  let [commands, queries] = [0, 0];
  const count = (message: RouterMessage): void => {
    commands += commandsIn(message).length;
    const query = message.type === 'consult' ? decodeEnvelope(queryV6, message.question) : null;
    if (query?.type === 'released' && query.holder !== '') queries += 1;
  };
  const oneWayMs = roundTripMs / 2;
  const cluster = new SimulatedCluster({
    nodes: new Map(names.map((name) => [name, node])),
    network: { fifo: true, latency: { minMs: oneWayMs, meanMs: oneWayMs, maxMs: oneWayMs } },
    paranoid: false,
    checkDeterminism: false,
    observer: {
      onSend() {},
      onStep(at, effects) {
        if (!at.endsWith(ROUTER)) return;
        for (const effect of effects) if (effect.type === 'send') count(effect.message as RouterMessage);
      },
    },
  });
  const { simulation } = cluster;
  cluster.grow(['g', 'm', 't']);
  cluster.settle();
  for (const earlier of setup) cluster.call(earlier);
  for (const name of names) cluster.call(request(0, 0), name);
  cluster.wait(1_000);

  const startMs = simulation.nowMs;
  let [sent, committed, slowestMs] = [0, 0, 0];
  [commands, queries] = [0, 0];
  const send = (caller: number): void => {
    const sentAtMs = simulation.nowMs;
    const job = { type: 'request', request: request(caller, sent++), principal: TRUSTED } as const;
    cluster.runnerAt(names[caller % routers] ?? 'a')(job, TIMEOUT_MS, (reply) => {
      if (reply !== null) committed += 1;
      slowestMs = Math.max(slowestMs, simulation.nowMs - sentAtMs);
      if (sent < commits) send(caller);
    });
  };
  for (let caller = 0; caller < callers; caller += 1) send(caller);
  if (simulation.run({ until: () => committed === sent, untilMs: startMs + TIMEOUT_MS }) !== 'condition')
    throw new Error(`only ${committed} of ${sent} requests have committed`);
  const commitsPerSecond = (1_000 * committed) / (simulation.nowMs - startMs);
  return { commands: commands / committed, queries: queries / committed, commitsPerSecond, slowestMs };
}
