import { address, type NodeId } from '../../kernel/index.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { type Guarantees, Replica, Session } from './sessions.ts';

export type { Guarantees } from './sessions.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'copies that agree in the end, and clients who never notice that they do not yet',
  paper: 'Terry and others, "Session Guarantees for Weakly Consistent Replicated Data"',
  year: 1994,
  cost: '2 messages an operation, and two vectors in each',
};

export const ALL: Guarantees = {
  readYourWrites: true,
  monotonicReads: true,
  writesFollowReads: true,
  monotonicWrites: true,
};

export function store(
  replicas: readonly NodeId[],
  sessions: readonly NodeId[],
  guarantees: Guarantees,
  operations: number,
): Nodes {
  const all = replicas.map((name) => address(name));
  const session = (name: NodeId, place: number) => {
    const order = [...all.slice(place), ...all.slice(0, place)];
    return [name, () => new Session(order, guarantees, operations)];
  };
  return { ...peers(replicas, (others) => new Replica(others)), ...Object.fromEntries(sessions.map(session)) };
}

export const nodes: Nodes = store(['a', 'b'], ['ann'], ALL, 4);

export const check: Checked = { timely: true };

export const larger: Larger = { nodes: store(['a', 'b', 'c'], ['ann', 'bob', 'cid'], ALL, 8) };

/** A replica that forgets has to be given its writes again by the others. */
export const faults: readonly string[] = ['pauses', 'drops', 'reordering', 'delays', 'partitions', 'clocks'];
