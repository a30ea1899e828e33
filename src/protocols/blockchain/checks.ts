import { address } from '../../kernel/address.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import { checksOf, type Variants } from '../entry.ts';
import { Miner } from './blockchain.ts';
import { Forger } from './forger.ts';
import * as entry from './index.ts';

/** Anyone can compute the signature of a coin's missing owner. */
const COUNTERFEIT = { coin: 'none', payee: 'eve', signature: hashHex([undefined, 'none', 'eve']) };

export const variants: Variants = checksOf(entry, {
  /** An attacker replays or edits one message, and the miner then mines another block. It may crash at any time. */
  'forged-messages': {
    nodes: { a: () => new Miner([address('forger')], 2, 1), forger: () => new Forger(1) },
    inputs: [{ to: address('a'), message: { type: 'transaction', transaction: COUNTERFEIT } }],
    check: { timely: true, budgets: { crashes: 1 }, crashing: ['a'] },
  },
});
