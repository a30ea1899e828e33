import { address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { Spec } from '../../kernel/spec.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes } from '../entry.ts';
import { Client, Copy } from './cap.ts';
import { fresh } from './spec.ts';

export const about: About = {
  what: 'during a partition, two replicas give a stale response or none (see cap/silent)',
  paper:
    'Gilbert and Lynch, "Brewer\'s Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services"',
  year: 2002,
  cost: '4 messages per write, and 2 per read',
  simplified: [
    'The paper proves an impossibility for all algorithms. This entry runs the execution of its proof against one algorithm for each choice.',
    'One client issues one operation at a time, so atomicity means that a read returns the last acknowledged write or a later one.',
    "The paper's partially synchronous model and its weaker consistency condition are left out.",
  ],
};

export const spec: Spec = {
  invariants: {
    fresh,
    acknowledgedIsReplicated: (world) => {
      const written = world.all(Client)[0]?.[1].written ?? 0;
      const behind = world.all(Copy).find(([, { value }]) => value < written);
      return behind === undefined ? null : `${written} was written, but ${behind[0]} has ${behind[1].value}`;
    },
    onlyRequestedWrites: (world) => {
      const client = world.all(Client)[0]?.[1];
      return client !== undefined && client.written > client.writes ? `${client.written} was written` : null;
    },
  },
  steps: {
    /** A delayed acknowledgement must not send the client back to an earlier write. */
    writesOnlyAdvance: (before, after) => {
      const [was, now] = [before, after].map((world) => world.all(Client)[0]?.[1].written);
      return was !== undefined && now !== undefined && now < was ? `the client goes from ${was} to ${now}` : null;
    },
  },
  goals: {
    isRead: (world) => world.all(Client).some(([, { read }]) => read !== null && read > 0),
    completesAfterTimeout: (world) => world.all(Client).some(([, { hasTimedOut, isDone }]) => hasTimedOut && isDone),
  },
  eventually: { availableOnceHealed: (world) => world.all(Client).some(([, { isDone }]) => isDone) },
};

type Make = (other: Copy['other']) => AnyProcess;

function register(make: Make, writes: number): Nodes {
  const [first, second] = [address('first'), address('second')];
  return { first: () => make(second), second: () => make(first), client: () => new Client([first, second], writes) };
}

/** Builds the replicas `first` and `second`, and a `client` that writes once and then reads. */
export function pair(make: (other: Copy['other']) => AnyProcess): Nodes {
  return register(make, 1);
}

export const nodes: Nodes = pair((other) => new Copy(other));

export const check: Checked = { timely: true, budgets: { partitions: 1, crashes: 1 } };

export const larger: Larger = {
  nodes: register((other) => new Copy(other), 20),
  scenario: { swarm: { longestMs: 500 }, durationMs: 2_000, healsWithinMs: 60_000 },
};

export const faults: readonly string[] = ['crashes', 'disks', ...ALL_BUT_CRASHES];
