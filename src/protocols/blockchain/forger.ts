import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import type { Message } from './blockchain.ts';
import { type Block, meetsTarget, pay, solve, withNonce } from './ledger.ts';

/** An attacker that answers each block with an invalid successor, which would make the longest chain. */
export class Forger extends Process<Message> {
  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'block') return;
    this.send(from, { type: 'have', name: message.block.name });
    this.send(from, { type: 'block', block: this.choose(this.forgeries(message.block))() });
  }

  private forgeries({ name, height, miner }: Block): readonly (() => Block)[] {
    const contents = { parent: name, height: height + 1, miner: this.self, transactions: [] };
    const withoutWork = (nonce = 0): Block => {
      const block = withNonce(contents, nonce);
      return meetsTarget(block) ? withoutWork(nonce + 1) : block;
    };
    return [
      withoutWork,
      () => ({ ...solve(contents), miner: 'changed after hashing' }),
      () => solve({ ...contents, height: height + 2 }),
      () => solve({ ...contents, transactions: [pay(this.self, name, this.self)] }),
      // The previous miner colludes, and spends its reward twice.
      () => solve({ ...contents, transactions: [pay(miner, name, 'bob'), pay(miner, name, 'cid')] }),
    ];
  }
}
