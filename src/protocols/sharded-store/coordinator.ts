import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import type { Attempt, Message, Of } from './messages.ts';
import type { Receipt } from './transaction.ts';

/** All participants are given one order. Their answers stand in the order of the attempt's shares. */
export interface Round {
  readonly attempt: Attempt;
  readonly order: Of<'prepare' | 'inquire' | 'commit' | 'drop'>;
  readonly answers: (Message | null)[];
}

/**
 * Finishes attempts, after Gray and Lamport, "Consensus on Transaction Commit" (2006).
 * Safety rests on one fact: an attempt is committed as soon as all its groups have prepared it, whether anybody knows
 * that or not. So a coordinator decides nothing and needs no disk, and any number of them may work on one attempt.
 */
export class Coordinator extends Process<Message, 'again'> {
  rounds: Map<string, Round> = new Map();
  /** A coordinator that does not stay is gone when it has sent its commits or drops, which keeps a search small. */
  readonly stays: boolean;

  constructor(stays: boolean) {
    super();
    this.stays = stays;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'doubt') this.recover(message.attempt);
    if (message.type === 'resend') for (const round of this.rounds.values()) this.urge(round);
    const round = 'id' in message ? this.rounds.get(message.id) : undefined;
    if (round === undefined) return;
    if (round.order.type === 'commit') {
      if (message.type === 'partlyCommitted') this.send(from, round.order);
      if (message.type === 'committed') this.onCommitted(note(round, from, message));
    } else if (round.order.type === 'drop') {
      if (message.type === 'dropped') this.onDropped(note(round, from, message));
    } else if (message.type === 'prepared') this.onPrepared(note(round, from, message));
    else if (message.type === 'refused' || message.type === 'written') this.drop(round.attempt);
  }

  private recover(attempt: Attempt): void {
    if (!this.rounds.has(attempt.id)) this.ask(attempt, { type: 'inquire', attempt });
  }

  protected ask(attempt: Attempt, order: Round['order']): void {
    const round = { attempt, order, answers: attempt.shares.map(() => null) };
    this.rounds.set(attempt.id, round);
    this.urge(round);
  }

  private urge({ attempt, order, answers }: Round): void {
    for (const [at, { group }] of attempt.shares.entries()) if (answers[at] === null) this.send(group, order);
  }

  private onPrepared({ attempt, answers }: Round): void {
    if (!answers.every((answer) => answer?.type === 'prepared')) return;
    const saw = Object.fromEntries(answers.flatMap((vote) => Object.entries(vote.saw)));
    const revision = this.revisionOf(
      answers.map(({ number }) => number),
      attempt,
    );
    this.commit(attempt, { transaction: attempt.transaction, revision, saw });
  }

  /** Rule 9: only at the highest number does it hold all its locks. */
  protected revisionOf(numbers: readonly number[], _attempt: Attempt): number {
    return Math.max(...numbers);
  }

  protected commit(attempt: Attempt, receipt: Receipt): void {
    this.ask(attempt, { type: 'commit', id: attempt.id, receipt });
    if (!this.stays) this.rounds.delete(attempt.id);
  }

  /** Rule 10: a group that has not committed yet would take the drop for an abort. */
  protected onCommitted({ attempt, answers }: Round): void {
    if (!answers.includes(null)) this.drop(attempt);
  }

  protected drop(attempt: Attempt): void {
    this.ask(attempt, { type: 'drop', attempt });
    if (!this.stays) this.rounds.delete(attempt.id);
  }

  private onDropped({ attempt, answers }: Round): void {
    if (!answers.includes(null)) this.rounds.delete(attempt.id);
  }
}

function note(round: Round, from: Address, answer: Message): Round {
  round.answers[round.attempt.shares.findIndex(({ group }) => group === from)] ??= answer;
  return round;
}
