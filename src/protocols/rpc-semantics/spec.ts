import type { Spec, World } from '../../kernel/spec.ts';
import { Client, type Semantics, Server } from './rpc-semantics.ts';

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
