import type { Address } from '../../../kernel/address.ts';
import { Client } from '../client.ts';
import { type Fetch, Group } from '../group.ts';
import { type Attempt, type Entry, type Of, type Order, SEQUENCER } from '../messages.ts';
import * as scenarios from '../scenarios.ts';
import { BLOCK, Sequencer } from '../sequencer.ts';
import { Shard } from '../shard.ts';
import type { Mutants } from '../system.ts';
import { overlap, writeSet } from '../transaction.ts';

export const numbers: Mutants = {
  'leader-wait': {
    rule: 1,
    mistake: 'a new leader takes numbers while the old lease runs',
    scenario: scenarios.moving,
    Group: class extends Group {
      override takesNumbers() {
        return true;
      }
    },
  },
  'fresh-number': {
    rule: 2,
    mistake: 'a leader fetches a number ahead, for the next request',
    scenario: scenarios.inTurn,
    Group: class extends Group {
      override fetch(fetch: Fetch) {
        super.fetch(fetch);
        this.send(SEQUENCER, { type: 'number?', id: `${fetch.ballot}.${this.fetched + 1}` });
      }
    },
  },
  'own-answer': {
    rule: 2,
    mistake: 'an answer of the sequencer serves whichever fetch waits',
    scenario: scenarios.inTurn,
    Group: class extends Group {
      override onNumber(answer: Of<'number'>) {
        const [id = answer.id] = this.fetches.keys();
        super.onNumber({ ...answer, id });
      }
    },
  },
  'number-order': {
    rule: 2,
    mistake: 'an entry is executed after one with a higher number',
    scenario: scenarios.race,
    Shard: class extends Shard {
      override admits({ ballot }: Entry) {
        return ballot >= this.ballot;
      }
    },
  },
  'commit-number': {
    rule: 3,
    mistake: 'a commit takes no number',
    scenario: scenarios.comparing,
    Group: class extends Group {
      override onOrder(from: Address, order: Order) {
        if (order.type !== 'commit') super.onOrder(from, order);
        else this.execute({ number: this.shard.number, ballot: this.promised, from, order });
      }
    },
  },
  'reader-number': {
    rule: 4,
    mistake: 'a participant that writes nothing gives no number',
    scenario: scenarios.comparing,
    Client: class extends Client {
      override revisionOf(numbers: readonly number[], { shares, transaction }: Attempt) {
        return Math.max(...numbers.filter((_, at) => overlap(shares[at]?.keys ?? [], writeSet(transaction))));
      }
    },
  },
  'chosen-limit': {
    rule: 5,
    mistake: 'the sequencer raises its limit in memory alone',
    scenario: scenarios.newSequencer,
    Sequencer: class extends Sequencer {
      override reserve() {}
    },
  },
  'sequencer-lease': {
    rule: 5,
    mistake: 'a sequencer goes on when its lease has ended',
    scenario: scenarios.newSequencer,
    Sequencer: class extends Sequencer {
      override hasLease() {
        return true;
      }
    },
  },
  'start-above-limit': {
    rule: 5,
    mistake: 'a new sequencer begins within the last block',
    scenario: scenarios.newSequencer,
    Sequencer: class extends Sequencer {
      override start() {
        return Math.max(0, this.limit - BLOCK);
      }
    },
  },
  'sequencer-wait': {
    rule: 5,
    mistake: 'a new sequencer begins while the old lease runs',
    scenario: scenarios.newSequencer,
    Sequencer: class extends Sequencer {
      override hasWaited() {
        return true;
      }
    },
  },
  'own-entry': {
    rule: 16,
    mistake: 'a new leader answers before it has executed an entry of its own',
    scenario: scenarios.thirdLeader,
    Group: class extends Group {
      override hasOwnEntry() {
        return true;
      }
    },
  },
  'ballot-order': {
    rule: 16,
    mistake: 'an entry is executed after one of a later leader',
    scenario: scenarios.thirdLeader,
    Shard: class extends Shard {
      override admits({ number }: Entry) {
        return number > this.number;
      }
    },
  },
};
