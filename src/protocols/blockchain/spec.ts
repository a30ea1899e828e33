import { hashHex } from '../../kernel/data/hash.ts';
import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { Miner } from './blockchain.ts';
import type { Block } from './ledger.ts';

/** Checks a chain without the miner's validation code. */
function flawOf(chain: readonly Block[]): string | null {
  const owners = new Map<string, string>();
  const spent = new Set<string>();
  for (const block of chain) {
    const { name, ...hashed } = block;
    if (block.height > 0 && (name !== hashHex(hashed) || !name.startsWith('0'))) return `${name} has no proof of work`;
    for (const transaction of block.transactions) {
      const { coin, payee, signature } = transaction;
      if (spent.has(coin)) return `coin ${coin} is spent twice`;
      const owner = owners.get(coin);
      if (owner === undefined || signature !== hashHex([owner, coin, payee])) return `coin ${coin} is stolen`;
      spent.add(coin);
      owners.set(hashHex(transaction), payee);
    }
    owners.set(name, block.miner);
  }
  return null;
}

/** Heads whose chains have passed `flawOf`. Blocks are immutable, so the result cannot change. */
const validHeads = new WeakSet<Block>();

function spendsOfFirstCoin(world: World): Set<string> {
  const blocks = world.all(Miner).flatMap(([, miner]) => miner.branchTo(miner.head));
  const spends = blocks.flatMap(({ transactions }) => transactions).filter(({ coin }) => coin === 'genesis');
  return new Set(spends.map(({ payee }) => payee));
}

/** Mining has stopped, and the running nodes agree. */
export function oneChain(world: World): boolean {
  const miners = world.all(Miner).map(([, miner]) => miner);
  return miners.every(({ tries }) => tries <= 0) && new Set(miners.map(({ head }) => head.name)).size === 1;
}

/** The chains can settle only because mining stops. */
const miningStops: Invariant = (world) => {
  const [at] = world.all(Miner).find(([, { tries }]) => tries <= -1) ?? [];
  return at === undefined ? null : `${at} mines after its last round`;
};

export const spec: Spec = {
  invariants: {
    chainsBeginAlike: (world) => {
      const wrong = world
        .all(Miner)
        .find(([, { chain, head }]) => chain[0] !== 'genesis' || chain.length !== head.height + 1);
      return wrong === undefined ? null : `${wrong[0]} has the chain ${wrong[1].chain.join(' ')}`;
    },
    /** Every block has a proof of work, and every coin is spent at most once, by its owner. */
    chainsAreValid: (world) => {
      for (const [at, miner] of world.all(Miner)) {
        const flaw = validHeads.has(miner.head) ? null : flawOf(miner.branchTo(miner.head));
        if (flaw !== null) return `in the chain of ${at}, ${flaw}`;
        validHeads.add(miner.head);
      }
      return null;
    },
    /** A node stops announcing its head to a peer only if that peer has stored it. */
    informedPeersHaveHead: (world) => {
      for (const [at, { informed, head }] of world.all(Miner)) {
        const lacking = world.all(Miner).find(([peer, { blocks }]) => informed.has(peer) && !blocks.has(head.name));
        if (lacking !== undefined) return `${at} no longer announces ${head.name} to ${lacking[0]}, which lacks it`;
      }
      return null;
    },
    longestChainIsPreferred: (world) => {
      for (const [at, { blocks, head }] of world.all(Miner)) {
        for (const { height } of blocks.values()) {
          if (height > head.height)
            return `${at} stays at height ${head.height}, and knows a chain of height ${height}`;
        }
      }
      return null;
    },
    miningStops,
  },
  goals: {
    forks: (world) => new Set(world.all(Miner).flatMap(([, { chain }]) => chain.slice(1, 2))).size > 1,
    paymentIsMined: (world) => spendsOfFirstCoin(world).size > 0,
    /** Agreement is only eventual: for a while, two branches may pay the same coin to different people. */
    branchesSpendOneCoinDifferently: (world) => spendsOfFirstCoin(world).size > 1,
  },
  eventually: { oneChain },
};
