import { type AnyProcess, address, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Machine, Player, Replaced } from './lockstep.ts';

export const about: About = {
  what: 'a second machine does all that the first does, and goes on in its place unnoticed',
  paper: 'Scales, Nelson and Venkitachalam, "The Design of a Practical System for Fault-Tolerant Virtual Machines"',
  year: 2010,
  cost: '2 messages an output, which waits for them',
};

export const spec: Spec = {
  invariants: {
    /** Every answer that the world got is true of the machine that goes on. */
    nobodyNotices: (world) => {
      const told = world.all(Player)[0]?.[1].sums ?? [];
      const alone = world.all(Machine).find(([, { isAlone }]) => isAlone);
      if (alone === undefined || alone[1].done >= told.length) {
        const isSame = alone === undefined || alone[1].done > told.length || alone[1].sum === (told.at(-1) ?? 0);
        if (isSame) return null;
      }
      return `the player was told ${told.at(-1)}, and ${alone?.[0]} has ${alone?.[1].sum}`;
    },
  },
  goals: { theOtherGoesOn: (world) => world.all(Machine).some(([, { isAlone, done }]) => isAlone && done > 0) },
  eventually: { allIsRolled: (world) => world.all(Player).every(([, { sums, rolls }]) => sums.length === rolls) },
};

export type Make = (...given: ConstructorParameters<typeof Machine>) => AnyProcess;

export function table(rolls: number, make: Make = (...given) => new Machine(...given)): Nodes {
  const [first, second] = [address('first'), address('second')];
  return {
    first: ({ life }) => (life === 1 ? make(second, true) : new Replaced()),
    second: () => make(first, false),
    player: () => new Player([first, second], rolls),
  };
}

export const nodes: Nodes = table(2);

export const check: Checked = { timely: true, budgets: { crashes: 1 }, crashing: ['first'] };

/** The first machine dies in the midst of its work; two machines bear no more than that. */
export const larger: Larger = {
  nodes: table(100),
  scenario: { faults: [{ type: 'crash', nodes: ['first'], atMs: 120, forMs: 5_000 }], network: { duplication: 0.1 } },
};

export const faults: readonly string[] = ['crashes', 'duplicates', 'reordering'];
