import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { Adversary, type Signing } from '../adversary.ts';
import { type Block, type BlockContents, pay, solve, withNonce } from './ledger.ts';
import type { Message } from './messages.ts';

/** What the forger does with an edited block: it mines it again, only hashes it again, or keeps the old hash. */
const SEALS = { mine: solve, hash: (contents: BlockContents) => withNonce(contents, 0), keep: null };

function sealing(seal: ((contents: BlockContents) => Block) | null): Signing {
  return {
    sign(part) {
      const { name, nonce: _, ...contents } = part;
      return seal === null || name === undefined || !('parent' in part) ? part : seal(contents as BlockContents);
    },
  };
}

/**
 * An attacker that answers a block with a generic move of `Adversary`. It has a valid successor to edit, which would
 * make the longest chain. The block's miner colludes, and has signed two payments of its reward.
 */
export class Forger extends Process<Message> {
  adversary: Adversary<Message> = new Adversary();
  /** Some edits are valid, so without a limit the forger would have unlimited CPU power. */
  movesLeft: number;

  constructor(moves: number) {
    super();
    this.movesLeft = moves;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'block') return;
    const { adversary } = this;
    const { name, height, miner } = message.block;
    this.send(from, { type: 'have', name });
    if (this.movesLeft === 0) return;
    this.movesLeft -= 1;
    const transactions = [pay(miner, name, 'bob')];
    const block = solve({ parent: name, height: height + 1, miner: this.self, transactions });
    const successor: Message = { type: 'block', block };
    const payment: Message = { type: 'transaction', transaction: pay(miner, name, 'cid') };
    for (const each of [message, successor, payment]) adversary.observe(each);
    const original = this.choose(['successor', 'replay']) === 'replay' ? adversary.replay() : successor;
    const move = this.choose(['send', 'mine', 'hash', 'keep'] as const);
    this.send(from, move === 'send' ? original : adversary.edit(original, sealing(SEALS[move])));
  }
}
