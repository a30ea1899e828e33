/** The members and clients of the simulated benchmarks. */
import { membershipOf } from '../../src/exports/protocols.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import type { RunObserver } from '../../src/runtimes/sim/options.ts';
import type { Store } from '../../src/store/facade/store.ts';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import { connectFrom } from '../../src/store/simulated/client.ts';
import { clientAddress } from '../../src/store/simulated/member.ts';
import { SimulatedStore } from '../../test/support/simulated-store.ts';
import { inTurn, numbersBelow } from '../checkout/shop.ts';

interface ClusterSettings {
  readonly nodes: number;
  readonly seed: number;
  /** One-way delay of every link. */
  readonly latencyMs: number;
  /** Duration of a disk sync. Default: the simulator's. */
  readonly syncMs?: number;
  readonly observer?: RunObserver;
}

const VOTERS = 3;
const POLL_MS = 20;
const WAIT_MS_MAX = 360_000;

const fixed = (ms: number) => ({ minMs: ms, meanMs: ms, maxMs: ms });

/** The first three members vote in the core, and the others are learners. */
export function createStore({ nodes, seed, latencyMs, syncMs, observer }: ClusterSettings): SimulatedStore {
  const names = numbersBelow(nodes).map((index) => `n${index}`);
  return new SimulatedStore({
    simulation: {
      seed,
      network: { fifo: true, latency: fixed(latencyMs) },
      disk: syncMs === undefined ? {} : { sync: fixed(syncMs) },
      ...(observer && { observer }),
    },
    initialMembers: names,
    define: (options) => {
      const initial = { ...membershipOf(names.slice(0, VOTERS)), learners: names.slice(VOTERS), format: FORMAT };
      return defineMemberNode({ ...options, announces: false }, false, { initial });
    },
    adminMember: inTurn(names, 0),
    pollMs: POLL_MS,
    waitMsMax: WAIT_MS_MAX,
  });
}

/** Returns a client on a machine of its own. Each lists another member first, or if `isPinned` uses only that one. */
export function addClient(store: SimulatedStore, index: number, isPinned = false): Store {
  const names = store.initialMembers;
  const all = names.map((_, at) => clientAddress(inTurn(names, index + at)));
  const addresses = isPinned ? all.slice(0, 1) : all;
  const machine = store.addMachine(`client-${index}`);
  return connectFrom(machine, names, { addresses, discover: !isPinned, timeoutMs: 30_000, user: null });
}
