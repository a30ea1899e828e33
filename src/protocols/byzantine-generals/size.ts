import { IN_SEND_ORDER, inSendOrder } from '../send-order.ts';
import { nodeNames, type VariableSize } from '../sizing.ts';
import { check, nodes } from './index.ts';
import { generals } from './nodes.ts';
import { areTooMany } from './spec.ts';
import { withTwoFacedTraitors } from './two-faced.ts';

/** The number of generic moves that a traitor makes in a simulation. */
const MOVES = 100;

function withinTolerance(traitorsMax: number): string {
  return `Runs in which more than ${traitorsMax} of the generals are faulty are left out.`;
}

export const size: VariableSize = {
  type: 'variable',
  counts: 'generals',
  min: { count: 4, because: 'tolerating m traitors takes 3m + 1 generals, including the commander' },
  max: { count: 12, because: 'the number of messages grows as n^(m + 1), and is over 100,000 with 13 generals' },
  defaultRestrictions: withinTolerance(1),
  at(count) {
    const lieutenants = nodeNames(count - 1);
    const traitorsMax = Math.floor((count - 1) / 3);
    const simulated = {
      nodes: generals(lieutenants, traitorsMax, MOVES),
      // A general that crashes counts as a traitor, so with m crashes, no run that has a liar would be judged.
      scenario: { durationMs: 5, swarm: { longestMs: 5, crashesMax: traitorsMax - 1 } },
    };
    if (count === 4) return { nodes, check, restrictions: withinTolerance(traitorsMax), larger: simulated };
    return {
      nodes: withTwoFacedTraitors(lieutenants, traitorsMax),
      check: { ...inSendOrder({ prune: areTooMany }), timely: true, goals: check['goals'] },
      restrictions: `${withinTolerance(traitorsMax)} The traitors are among the commander and the last lieutenants. Each says attack to all, to the first half or to none of the lieutenants, and retreat to the rest. ${IN_SEND_ORDER}`,
      larger: simulated,
    };
  },
};
