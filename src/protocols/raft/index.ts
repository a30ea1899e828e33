import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { World } from '../../kernel/spec.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { mixedWorkload, type Workload } from '../key-value-clients.ts';
import { serverAddresses } from '../server-names.ts';
import { BoundedServer, isObsolete } from './bounded.ts';
import { Clients } from './clients.ts';
import { Server } from './raft.ts';

export type { Operation } from '../key-value.ts';
export type { Workload } from '../key-value-clients.ts';
export { picture } from './picture.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'a replicated log with an elected leader, and a linearizable key-value service on top',
  paper: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm"',
  year: 2014,
  cost: '2(n - 1) messages an entry',
  simplified: [
    'There are no membership changes (section 6) and no snapshots (section 7).',
    'Reads go through the log, and client sessions never expire.',
    'The model-checked servers send one entry at a time, and drop RPCs of earlier terms instead of rejecting them.',
    'Liveness depends on randomized timeouts, so the checker requires it only where a single server can win an election.',
  ],
};

const THREE = ['a', 'b', 'c'];

/** Returns three servers without clients. */
export function servers(make: (others: readonly Address[]) => AnyProcess): Nodes {
  return peers(THREE, make);
}

/** Returns one or more servers, and a node `clients` that runs the workload. */
export function keyValueService(
  names: readonly NodeId[],
  workload: Workload,
  make: (others: readonly Address[]) => AnyProcess = (others) => new Server(others),
): Nodes {
  const all = serverAddresses(names, 1, ['clients']);
  return { ...peers(names, make), clients: () => new Clients(all, workload) };
}

export const nodes: Nodes = keyValueService(
  THREE,
  { operations: { ann: [{ type: 'append', key: 'x', value: '1' }] } },
  (others) => new BoundedServer(others),
);

export const check: Checked = {
  quiescent: true,
  symmetric: [THREE],
  unordered: ['others', 'servers', 'votes', 'progress'],
  obsolete: isObsolete,
  budgets: { timers: 2, crashes: 1 },
  crashing: THREE,
  eventually: undefined,
};

const leaders = (world: World): NodeId[] =>
  world.all(Server).flatMap(([at, { role }]) => (role === 'leader' ? [nodeOf(at)] : []));

const FIVE = [...THREE, 'd', 'e'];
const ISOLATE_LEADER = FIVE.map((server) => `leader <-> ${server}`);
const MIXED = mixedWorkload(['ann', 'bob'], 6, 1_000);

/** A client that only reads would stay with a deposed leader that answered reads from its own state. */
const WORKLOAD: Workload = {
  ...MIXED,
  operations: { ...MIXED.operations, cid: Array.from({ length: 8 }, () => ({ type: 'get', key: 'x' })) },
};

export const larger: Larger = {
  nodes: keyValueService(FIVE, WORKLOAD, (others) => new Server(others, 2)),
  roles: { leader: leaders, followers: (world: World) => FIVE.filter((server) => !leaders(world).includes(server)) },
  scenario: {
    swarm: { longestMs: 2_000 },
    faults: [
      // Clients still reach a deposed leader, which must not answer them.
      { type: 'partition', links: ISOLATE_LEADER, atMs: 1_000, forMs: 1_300 },
      // Clients reach only the isolated leader. It restarts with the longest log, and must not be elected with it.
      { type: 'partition', links: ISOLATE_LEADER, atMs: 2_600, forMs: 1_900 },
      { type: 'partition', links: ['clients <-> followers'], atMs: 2_600, forMs: 2_400 },
      { type: 'crash', nodes: ['leader'], atMs: 3_000, forMs: 100 },
    ],
    durationMs: 5_000,
    healsWithinMs: 60_000,
  },
};

export const faults: readonly string[] = [...ALL_BUT_CRASHES, 'crashes', 'disks'];
