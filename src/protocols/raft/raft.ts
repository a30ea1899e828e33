import { type Address, Process } from '../../kernel/index.ts';

/** An entry is the term in which a leader took it. Each leader takes one a term, so this tells entries apart. */
type Entry = number;

export type Message =
  | { readonly type: 'requestVote'; readonly term: number; readonly log: readonly Entry[] }
  | { readonly type: 'vote'; readonly term: number }
  | { readonly type: 'append'; readonly term: number; readonly log: readonly Entry[] }
  | { readonly type: 'appended'; readonly term: number; readonly length: number };

type Timer = 'election' | 'command';

/** Follows "In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout, 2014), but sends logs whole. */
export class Server extends Process<Message, Timer> {
  /** @internal */
  term = 0;
  /** @internal */
  hasVoted = false;
  /** @internal */
  role: 'follower' | 'candidate' | 'leader' = 'follower';
  /** @internal */
  votes = 0;
  /** @internal */
  log: readonly Entry[] = [];
  /** This server, as a leader, found these entries on a majority. @internal */
  committed: readonly Entry[] = [];
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[]) {
    super();
    this.others = others;
  }

  override onStart(): void {
    this.setTimer('election', 100, 200);
  }

  override onTimer(timer: Timer): void {
    if (timer === 'command') {
      this.log = [...this.log, this.term];
      this.replicate();
      return;
    }
    this.follow(this.term + 1);
    this.role = 'candidate';
    this.hasVoted = true;
    this.votes = 1;
    for (const each of this.others) this.send(each, { type: 'requestVote', term: this.term, log: this.log });
  }

  override onMessage(from: Address, message: Message): void {
    if (message.term < this.term) return;
    if (message.term > this.term) this.follow(message.term);
    switch (message.type) {
      case 'requestVote':
        if (this.hasVoted || !this.isUpToDate(message.log)) return;
        this.hasVoted = true;
        this.send(from, { type: 'vote', term: this.term });
        break;
      case 'vote':
        if (this.role !== 'candidate') return;
        this.votes += 1;
        this.lead();
        break;
      case 'append':
        if (!isPrefix(message.log, this.log)) this.log = message.log;
        this.send(from, { type: 'appended', term: this.term, length: message.log.length });
        break;
      case 'appended':
        if (this.mayCommit(message.length)) this.committed = this.log.slice(0, message.length);
        break;
      default:
        message satisfies never;
    }
  }

  private follow(term: number): void {
    this.term = term;
    this.role = 'follower';
    this.hasVoted = false;
    this.votes = 0;
    this.cancelTimer('command');
    this.setTimer('election', 100, 200);
  }

  private lead(): void {
    this.role = 'leader';
    this.cancelTimer('election');
    this.setTimer('command', 10);
    if (this.log.length > 0) this.replicate();
  }

  private replicate(): void {
    for (const each of this.others) this.send(each, { type: 'append', term: this.term, log: this.log });
  }

  /** Section 5.4.1: nobody leads who lacks what may be committed. */
  protected isUpToDate(log: readonly Entry[]): boolean {
    const [theirs = 0, ours = 0] = [log.at(-1), this.log.at(-1)];
    return theirs > ours || (theirs === ours && log.length >= this.log.length);
  }

  /** Section 5.4.2: whoever has answered and the leader are a majority, which counts for entries of its own term. */
  protected mayCommit(length: number): boolean {
    return length > this.committed.length && this.log[length - 1] === this.term;
  }
}

/** An append that is late has less than the log already holds. */
export function isPrefix(one: readonly Entry[], other: readonly Entry[]): boolean {
  return one.every((entry, index) => entry === other[index]);
}
