import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Receiver, Router, Sender } from './congestion-control.ts';

export const about: About = {
  what: 'senders that know nothing of each other share a link',
  paper: 'Jacobson, "Congestion Avoidance and Control"',
  year: 1988,
  cost: 'no message of its own',
};

export const spec: Spec = {
  steps: {
    aLossSlowsDown: (before, after) => {
      const earlier = new Map(before.all(Sender));
      const wrong = after.all(Sender).find(([at, { losses, window }]) => {
        const was = earlier.get(at);
        return was !== undefined && losses > was.losses && window > 1 && window >= was.window;
      });
      return wrong === undefined ? null : `${wrong[0]} has lost a packet, and sends no less`;
    },
  },
  eventually: { allArrives: (world) => world.all(Sender).every(([, { arrived, packets }]) => arrived === packets) },
};

export type Make = (router: Sender['router'], receiver: Sender['receiver']) => AnyProcess;

export function link(room: number, senders: readonly NodeId[], make: Make): Nodes {
  return {
    router: () => new Router(room),
    receiver: () => new Receiver(),
    ...Object.fromEntries(senders.map((name) => [name, () => make(address('router'), address('receiver'))])),
  };
}

export const nodes: Nodes = link(1, ['a', 'b'], (...given) => new Sender(...given, 2));

export const check: Checked = { timely: true, budgets: { timers: 7 } };

export const larger: Larger = {
  nodes: link(20, ['a', 'b', 'c', 'd'], (...given) => new Sender(...given, 500)),
  // On lossy links the window stays at one packet, and each loss costs a timeout.
  scenario: { swarm: {}, healsWithinMs: 600_000 },
};

export const faults: readonly string[] = ['pauses', 'drops', 'reordering', 'delays', 'partitions', 'clocks'];
