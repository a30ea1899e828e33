import { address, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { General, type Plan } from './two-generals.ts';

export type { Plan } from './two-generals.ts';

export const about: About = {
  what: 'agreement over a network that may lose any message: impossible',
  paper: 'Gray, "Notes on Data Base Operating Systems"',
  year: 1978,
  cost: 'no number of messages is enough',
};

export const spec: Spec = {
  invariants: {
    together: (world) => {
      const alone = world.all(General).find(([, { attacks }]) => attacks === true);
      const waits = world.all(General).find(([, { attacks }]) => attacks === false);
      return alone && waits ? `${alone[0]} attacks, and ${waits[0]} does not` : null;
    },
  },
  goals: { bothAttack: (world) => world.all(General).every(([, { attacks }]) => attacks === true) },
};

export function camps(plan: Plan): Nodes {
  return {
    first: () => new General(address('second'), plan, true),
    second: () => new General(address('first'), plan, false),
  };
}

export const nodes: Nodes = camps({ messengers: 3, needed: [1, 2] });

/** All messengers come through, and before dawn. */
export const check: Checked = { timely: true };

export const larger: Larger = { nodes: camps({ messengers: 20, needed: [10, 10] }) };

export const faults: readonly string[] = ['reordering'];
