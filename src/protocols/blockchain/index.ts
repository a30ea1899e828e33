import type { Spec, World } from '../../kernel/index.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Miner } from './blockchain.ts';

export type { Block, Message } from './blockchain.ts';
export { Miner } from './blockchain.ts';

export const about: About = {
  what: 'one history among strangers, sure only after some time',
  paper: 'Nakamoto, "Bitcoin: A Peer-to-Peer Electronic Cash System"',
  year: 2008,
  cost: 'n - 1 messages a block, and the work of all',
};

const chains = (world: World): readonly string[] => world.all(Miner).map(([, { chain }]) => chain.join(' '));

export const spec: Spec = {
  invariants: {
    chainsBeginAlike: (world) => {
      const wrong = world
        .all(Miner)
        .find(([, { chain, head }]) => chain[0] !== 'genesis' || chain.length !== head.height + 1);
      return wrong === undefined ? null : `${wrong[0]} has the chain ${wrong[1].chain.join(' ')}`;
    },
  },
  goals: {
    forks: (world) => {
      const [first, second] = world.all(Miner).map(([, { chain }]) => chain);
      return first?.[1] !== undefined && second?.[1] !== undefined && first[1] !== second[1];
    },
  },
  eventually: {
    oneChain: (world) => world.all(Miner).every(([, { tries }]) => tries <= 0) && new Set(chains(world)).size === 1,
  },
};

export const nodes: Nodes = peers(['a', 'b'], (others) => new Miner(others, 2, 2));

export const check: Checked = {};

export const larger: Larger = { nodes: peers(['a', 'b', 'c', 'd', 'e'], (others) => new Miner(others, 60, 5)) };

export const faults: readonly string[] = ['pauses', 'duplicates', 'reordering', 'clocks'];
