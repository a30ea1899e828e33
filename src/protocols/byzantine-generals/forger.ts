import type { Address } from '../../kernel/address.ts';
import { Adversary } from '../adversary.ts';
import type { Commander, Lieutenant, Message } from './byzantine-generals.ts';

/**
 * Returns a subclass that, as a traitor, also makes the generic moves of `Adversary`: ahead of a message, it may send an
 * edited copy or replay another message. After `moves` of them it falls silent.
 */
export function forging<C extends typeof Commander | typeof Lieutenant>(Base: C, moves: number): C {
  class Forger extends (Base as typeof Lieutenant) {
    adversary: Adversary<Message> = new Adversary();
    movesLeft = moves;

    override onMessage(from: Address, message: Message): void {
      if (this.movesLeft === 0) return;
      if (this.isTraitor) this.adversary.observe(message);
      super.onMessage(from, message);
      // Forgetting lets the model checker merge the states that follow the last move.
      if (this.movesLeft === 0) Object.assign(this, { adversary: new Adversary(), heard: new Map() });
    }

    protected override send(to: Address, message: Message): void {
      if (this.movesLeft === 0) return;
      const move = this.isTraitor ? this.choose(['none', 'edit', 'replay']) : 'none';
      if (move !== 'none') {
        this.movesLeft -= 1;
        this.adversary.observe(message);
        super.send(to, move === 'edit' ? this.adversary.edit(message) : this.adversary.replay());
      }
      if (this.movesLeft > 0) super.send(to, message);
    }
  }
  return Forger as unknown as C;
}
