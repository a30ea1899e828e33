import { address } from '../../kernel/address.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Client, type Semantics, Server } from './rpc-semantics.ts';

export { picture } from './picture.ts';

export const about: About = {
  what: 'remote calls over a lossy network, with maybe, at-least-once and at-most-once semantics',
  paper: 'Birrell and Nelson, "Implementing Remote Procedure Calls"',
  year: 1984,
  cost: '2 messages a call, and 2 more for each retry',
  simplified: [
    'There is one client, and its only procedure increments a counter. Each call has a counter of its own.',
    "The paper's server forgets its replies in a crash, and then rejects old calls. This server logs them.",
    'Stored replies are never discarded, and a restarted client repeats its calls with the same ids.',
  ],
};

interface ObservedCall {
  readonly id: number;
  readonly semantics: Semantics;
  readonly executions: number;
  readonly result: number | 'unknown' | undefined;
}

/** Returns the client's calls with their effect on the server, or nothing while either is down. */
function callsIn(world: World): readonly ObservedCall[] {
  const [client, server] = [world.all(Client)[0]?.[1], world.all(Server)[0]?.[1]];
  if (client === undefined || server === undefined) return [];
  return client.calls.map((semantics, index) => {
    const id = index + 1;
    return { id, semantics, executions: server.counters.get(id) ?? 0, result: client.results[index] };
  });
}

export const spec: Spec = {
  invariants: {
    atMostOnce: (world) => {
      const call = callsIn(world).find(({ semantics, executions }) => semantics === 'at most once' && executions > 1);
      return call === undefined ? null : `the at-most-once call ${call.id} is executed ${call.executions} times`;
    },
    /** Only a maybe call may end without a reply, and a reply reports an execution that the server remembers. */
    atLeastOnce: (world) => {
      for (const { id, semantics, executions, result = 0 } of callsIn(world)) {
        if (result === 'unknown' ? semantics === 'maybe' : result <= executions) continue;
        return `call ${id} has ended with the result ${result}, but its counter is ${executions}`;
      }
      return null;
    },
  },
  goals: {
    executedTwice: (world) => callsIn(world).some(({ executions }) => executions > 1),
    outcomeIsUnknown: (world) => callsIn(world).some(({ result }) => result === 'unknown'),
  },
  eventually: {
    allCallsEnd: (world) => world.all(Client).some(([, { calls, results }]) => results.length === calls.length),
  },
};

const EACH: readonly Semantics[] = ['maybe', 'at least once', 'at most once'];

function calling(calls: readonly Semantics[]): Nodes {
  return { client: () => new Client(address('server'), calls), server: () => new Server() };
}

export const nodes: Nodes = calling(EACH);

export const check: Checked = { budgets: { timers: 2, drops: 1, crashes: 1 }, crashing: ['server'] };

export const larger: Larger = { nodes: calling(Array.from({ length: 40 }, () => EACH).flat()) };
