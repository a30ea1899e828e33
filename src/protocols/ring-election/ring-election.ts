import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

interface Candidacy {
  readonly type: 'candidacy';
  readonly of: number;
}

/**
 * Chang and Roberts' election in a unidirectional ring (1979). Each node sends its number to its successor, and
 * forwards only numbers higher than its own. The node whose number returns is the leader. A crashed node breaks the
 * ring: see skipping.ts.
 */
export class Candidate extends Process<Candidacy> {
  isLeader = false;
  readonly next: Address;
  readonly number: number;

  constructor(next: Address, number: number) {
    super();
    this.next = next;
    this.number = number;
  }

  override onStart(): void {
    this.send(this.next, { type: 'candidacy', of: this.number });
  }

  override onMessage(_from: Address, candidacy: Candidacy): void {
    if (candidacy.of === this.number) this.isLeader = true;
    else if (this.forwards(candidacy.of)) this.send(this.next, candidacy);
  }

  protected forwards(number: number): boolean {
    return number > this.number;
  }
}
