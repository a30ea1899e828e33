import { type Address, Process } from '../../kernel/index.ts';

export type Message =
  | { readonly type: 'prepare'; readonly ballot: number }
  | { readonly type: 'promise'; readonly ballot: number; readonly vote: Vote | null }
  | { readonly type: 'accept'; readonly ballot: number; readonly value: string }
  | { readonly type: 'accepted'; readonly ballot: number };

/** An acceptor has voted for a value in a ballot. */
interface Vote {
  readonly ballot: number;
  readonly value: string;
}

type AcceptorRecord = { readonly promised: number } | { readonly vote: Vote };

/** "The Part-Time Parliament" (Lamport, 1998), told again in "Paxos Made Simple" (2001): agreement on one value. */
export class Acceptor extends Process<Message, never, AcceptorRecord> {
  promised = 0;
  vote: Vote | null = null;

  override onRecord(record: AcceptorRecord): void {
    if ('vote' in record) this.vote = record.vote;
    this.promised = 'vote' in record ? record.vote.ballot : record.promised;
  }

  override onMessage(from: Address, message: Message): void {
    const { type, ballot } = message;
    if (type === 'prepare' && ballot > this.promised) {
      this.promised = ballot;
      this.persist({ promised: ballot });
      this.send(from, { type: 'promise', ballot, vote: this.vote });
    }
    if (type === 'accept' && ballot >= this.promised) {
      this.promised = ballot;
      this.vote = { ballot, value: message.value };
      this.persist({ vote: this.vote });
      this.send(from, { type: 'accepted', ballot });
    }
  }
}

const PATIENCE_MS = 100;

/** A proposer's ballots begin at its number and go up by the number of proposers: so no two have the same. */
export class Proposer extends Process<Message, 'again', number> {
  ballot: number;
  promises: Map<Address, Vote | null> = new Map();
  accepted: Set<Address> = new Set();
  value: string;
  chosen: string | null = null;
  readonly acceptors: readonly Address[];
  readonly proposers: number;

  constructor(value: string, acceptors: readonly Address[], number: number, proposers: number) {
    super();
    this.value = value;
    this.acceptors = acceptors;
    this.ballot = number - proposers;
    this.proposers = proposers;
  }

  override onRecord(ballot: number): void {
    this.ballot = ballot;
  }

  override onStart(): void {
    this.propose();
  }

  override onTimer(): void {
    this.propose();
  }

  override onMessage(from: Address, message: Message): void {
    if (message.ballot !== this.ballot || this.chosen !== null) return;
    if (message.type === 'promise' && !this.hasQuorum(this.promises)) {
      this.promises.set(from, message.vote);
      if (!this.hasQuorum(this.promises)) return;
      this.value = this.valueFrom([...this.promises.values()]);
      for (const each of this.acceptors) this.send(each, { type: 'accept', ballot: this.ballot, value: this.value });
    }
    if (message.type === 'accepted') {
      this.accepted.add(from);
      if (!this.hasQuorum(this.accepted)) return;
      this.chosen = this.value;
      this.cancelTimer('again');
    }
  }

  /** Only the value of the latest vote that a quorum knows of may have been chosen in an earlier ballot. */
  protected valueFrom(votes: readonly (Vote | null)[]): string {
    let latest: Vote | null = null;
    for (const vote of votes) if (vote !== null && vote.ballot > (latest?.ballot ?? 0)) latest = vote;
    return latest?.value ?? this.value;
  }

  private propose(): void {
    this.ballot += this.proposers;
    this.persist(this.ballot);
    this.promises.clear();
    this.accepted.clear();
    for (const each of this.acceptors) this.send(each, { type: 'prepare', ballot: this.ballot });
    this.setTimer('again', PATIENCE_MS, 3 * PATIENCE_MS);
  }

  private hasQuorum(votes: { readonly size: number }): boolean {
    return votes.size > this.acceptors.length / 2;
  }
}
