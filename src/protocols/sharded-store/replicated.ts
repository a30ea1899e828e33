import { Process } from '../../kernel/process.ts';
import type { Message } from './messages.ts';

const LEASE_MS = 50;

/**
 * One process stands for all replicas of a group, and keeps of Multi-Paxos only what shows from outside. A leader is its
 * ballot. It is elected, waits out the old lease, and is in office until the next is elected; nobody tells it of that.
 */
export abstract class Replicated<R> extends Process<Message, 'lease ends', R | { readonly promised: number }> {
  /** These believe that they lead, and a message may reach any of them. */
  leaders: number[];
  promised = 1;
  leaseholder = 1;

  constructor(life: number) {
    super();
    this.leaders = life === 1 ? [1] : [];
  }

  override onStart(): void {
    if (this.leaders.length === 0) this.elect();
  }

  protected elect(): void {
    this.promised += 1;
    this.persist({ promised: this.promised });
    this.leaders.push(this.promised);
    this.setTimer('lease ends', LEASE_MS);
  }

  override onTimer(): void {
    this.leaseholder = this.promised;
  }

  /** In the end, those who were replaced hear of it. */
  protected stepDown(): void {
    this.leaders = this.leaders.filter((ballot) => ballot >= this.leaseholder);
  }

  protected hasWaited(ballot: number): boolean {
    return ballot <= this.leaseholder;
  }

  protected hasLease(ballot: number): boolean {
    return ballot >= this.leaseholder;
  }

  /** Only such a leader gets anything chosen. */
  protected isInOffice(ballot: number): boolean {
    return ballot === this.promised && this.hasWaited(ballot);
  }
}
