import type { Address } from '../../kernel/address.ts';
import { type Message, Proposer } from './paxos.ts';

const LOSSY_BALLOTS = 4;

/**
 * A proposer for the simulator, whose first ballots lose messages. `prepare` reaches a bare majority, which rotates
 * with the ballot, and `accept` reaches one acceptor. This leaves minorities with votes for different values. That is
 * the hard case of Paxos, and random faults almost never produce it.
 */
export class LossyProposer extends Proposer {
  protected override send(to: Address, message: Message): void {
    const count = this.acceptors.length;
    const position = (this.acceptors.indexOf(to) + count - (this.ballot % count)) % count;
    const arrives = message.type === 'accept' ? position === 0 : position <= count / 2;
    if (arrives || this.ballot > LOSSY_BALLOTS * this.proposers) super.send(to, message);
  }
}
