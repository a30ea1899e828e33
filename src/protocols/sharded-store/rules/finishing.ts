import { type Call, Client } from '../client.ts';
import type { Round } from '../coordinator.ts';
import type { Attempt, Message, Of } from '../messages.ts';
import * as scenarios from '../scenarios.ts';
import { Shard } from '../shard.ts';
import type { Mutants } from '../system.ts';
import type { Receipt } from '../transaction.ts';

export class Forgetful extends Shard {
  override refuse({ id }: Attempt): Message {
    return { type: 'refused', id, horizon: this.horizon };
  }
}

export const finishing: Mutants = {
  'same-vote': {
    rule: 9,
    mistake: 'a prepare that is repeated votes anew',
    scenario: scenarios.repeated,
    Shard: class extends Shard {
      override voteOn() {
        return null;
      }
    },
  },
  'highest-number': {
    rule: 9,
    mistake: 'the revision is the lowest number',
    scenario: scenarios.comparing,
    Client: class extends Client {
      override revisionOf(numbers: readonly number[]) {
        return Math.min(...numbers);
      }
    },
  },
  'all-results': {
    rule: 9,
    mistake: 'each group takes the branch by its own compares',
    scenario: scenarios.otherBranch,
    Shard: class extends Shard {
      override apply(attempt: Attempt, receipt: Receipt) {
        super.apply(attempt, { ...receipt, saw: this.read(attempt) });
      }
    },
  },
  'logged-refusal': {
    rule: 10,
    mistake: 'a group says that it refuses, and does not remember it',
    scenario: scenarios.recovery,
    Shard: Forgetful,
  },
  'kept-outcome': {
    rule: 10,
    mistake: 'a group forgets an attempt when it has committed it',
    scenario: scenarios.recovery,
    Shard: class extends Shard {
      override commit(order: Of<'commit'>) {
        const answer = super.commit(order);
        this.votes.delete(order.id);
        return answer;
      }
    },
  },
  'late-drop': {
    rule: 10,
    mistake: 'an attempt is dropped when the first group has committed it',
    scenario: scenarios.repeated,
    Client: class extends Client {
      override onCommitted({ attempt }: Round) {
        this.drop(attempt);
      }
    },
  },
  'kept-refusal': {
    rule: 10,
    mistake: 'a drop takes the refusal along',
    scenario: scenarios.recovery,
    Shard: class extends Shard {
      override drop({ id }: Attempt) {
        this.votes.delete(id);
        this.refusals.delete(id);
      }
    },
  },
  horizon: {
    rule: 10,
    mistake: 'old refusals are forgotten, and old prepares still taken',
    scenario: scenarios.oldRefusal,
    Shard: class extends Shard {
      override forgetRefusals() {
        this.refusals.clear();
      }
    },
  },
  'new-id': {
    rule: 10,
    mistake: 'a new attempt has the id of the old one',
    scenario: scenarios.secondConflict,
    Client: class extends Client {
      override idOf({ name }: Call) {
        return name;
      }
    },
  },
  receipts: {
    rule: 17,
    mistake: 'an attempt follows one that was not refused, and no receipt stops it',
    scenario: scenarios.splitAndRetry,
    Shard: class extends Shard {
      override receiptOf() {
        return undefined;
      }
    },
  },
  'receipt-lock': {
    rule: 17,
    mistake: 'two attempts of a transaction are prepared side by side',
    scenario: scenarios.secondAttempt,
    Shard: class extends Shard {
      override locksReceipt() {
        return false;
      }
    },
  },
  'receipts-everywhere': {
    rule: 17,
    mistake: 'only the first participant has the receipt',
    scenario: scenarios.repeatedTwice,
    Shard: class extends Shard {
      override receiptOf(attempt: Attempt) {
        return attempt.shares[0]?.group === this.group ? super.receiptOf(attempt) : undefined;
      }
    },
  },
};
