import { type Address, Process } from '../../kernel/index.ts';

export type Outcome = 'committed' | 'aborted';
type Message =
  | { readonly type: 'prepare'; readonly number: number }
  | { readonly type: 'vote'; readonly number: number; readonly isYes: boolean }
  | { readonly type: 'outcome?'; readonly number: number }
  | { readonly type: 'outcome'; readonly number: number; readonly outcome: Outcome };

/** Records in a log the state of the transaction of that number. */
interface Entry {
  readonly number: number;
  readonly state: 'begun' | 'prepared' | Outcome;
}

const VOTES_MS_MAX = 500;
const ASK_EVERY_MS = 200;

/**
 * "Notes on Data Base Operating Systems" (Gray, 1978): a transaction is committed when all participants have promised that they
 * can commit it, whatever happens to them. The coordinator logs the outcome before it tells anybody.
 */
export class Coordinator extends Process<Message, 'votes are late', Entry> {
  log: Map<number, Entry['state']> = new Map();
  votes: Set<Address> = new Set();
  readonly participants: readonly Address[];
  readonly transactions: number;

  constructor(participants: readonly Address[], transactions: number) {
    super();
    this.participants = participants;
    this.transactions = transactions;
  }

  override onRecord({ number, state }: Entry): void {
    this.log.set(number, state);
  }

  override onStart(): void {
    // Nobody was told that it is committed, so it may be aborted.
    if (this.log.get(this.log.size) === 'begun') this.decide('aborted');
    else this.begin();
  }

  override onMessage(from: Address, message: Message): void {
    const state = this.log.get(message.number);
    if (message.type === 'outcome?' && (state === 'committed' || state === 'aborted')) {
      this.send(from, { type: 'outcome', number: message.number, outcome: state });
    }
    if (message.type !== 'vote' || state !== 'begun') return;
    this.votes.add(from);
    if (!message.isYes) this.decide('aborted');
    else if (this.votes.size === this.participants.length) this.decide('committed');
  }

  override onTimer(): void {
    this.decide('aborted');
  }

  private begin(): void {
    if (this.log.size === this.transactions) return;
    this.votes.clear();
    this.note('begun', this.log.size + 1);
    for (const each of this.participants) this.send(each, { type: 'prepare', number: this.log.size });
    this.setTimer('votes are late', VOTES_MS_MAX);
  }

  private decide(outcome: Outcome): void {
    const number = this.log.size;
    this.note(outcome, number);
    this.cancelTimer('votes are late');
    for (const each of this.participants) this.send(each, { type: 'outcome', number, outcome });
    this.begin();
  }

  private note(state: Entry['state'], number: number): void {
    this.log.set(number, state);
    this.persist({ number, state });
  }
}

/** Once it has voted yes it may neither commit nor abort until it is told: if the coordinator is down, it waits. */
export class Participant extends Process<Message, 'ask', Entry> {
  log: Map<number, Entry['state']> = new Map();
  readonly coordinator: Address;

  constructor(coordinator: Address) {
    super();
    this.coordinator = coordinator;
  }

  /** Returns the transaction of which it does not know the outcome. */
  get inDoubt(): number | null {
    return [...this.log].find(([, state]) => state === 'prepared')?.[0] ?? null;
  }

  override onRecord({ number, state }: Entry): void {
    this.log.set(number, state);
  }

  override onStart(): void {
    this.onTimer();
  }

  override onMessage(_from: Address, message: Message): void {
    const { type, number } = message;
    const state = this.log.get(number);
    if (type === 'prepare' && state === undefined && this.inDoubt === null) {
      const isYes = this.choose([true, false]);
      if (isYes) this.promise(number);
      else this.note('aborted', number);
      this.send(this.coordinator, { type: 'vote', number, isYes });
      this.setTimer('ask', ASK_EVERY_MS);
    }
    // A participant can commit only if it has prepared.
    if (type === 'outcome') this.note(state === 'prepared' ? message.outcome : (state ?? 'aborted'), number);
  }

  override onTimer(): void {
    if (this.inDoubt === null) return;
    this.send(this.coordinator, { type: 'outcome?', number: this.inDoubt });
    this.setTimer('ask', ASK_EVERY_MS);
  }

  protected promise(number: number): void {
    this.note('prepared', number);
  }

  private note(state: Entry['state'], number: number): void {
    if (this.log.get(number) === state) return;
    this.log.set(number, state);
    this.persist({ number, state });
  }
}
