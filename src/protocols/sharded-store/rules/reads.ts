import { type Call, Client } from '../client.ts';
import { Group, type Reader } from '../group.ts';
import * as scenarios from '../scenarios.ts';
import { Shard } from '../shard.ts';
import type { Mutants } from '../system.ts';
import type { Transaction } from '../transaction.ts';

class Unsequenced extends Client {
  override fetchPosition(call: Call) {
    this.read(call, 'latest');
  }
}

export const reads: Mutants = {
  watermark: {
    rule: 11,
    mistake: 'a group calls complete whatever it has executed',
    scenario: scenarios.watching,
    Shard: class extends Shard {
      override watermark(complete = this.number) {
        return complete;
      }
    },
  },
  'get-behind-locks': {
    rule: 12,
    mistake: 'a read of the latest waits only for locks below the last number',
    scenario: scenarios.readBack,
    Group: class extends Group {
      override isBehindLock(reader: Reader) {
        return super.isBehindLock(reader.at === 'latest' ? { ...reader, at: this.shard.number - 1 } : reader);
      }
    },
  },
  'get-behind-entries': {
    rule: 12,
    mistake: 'a read of the latest overtakes a write that is under way',
    scenario: scenarios.slowWrite,
    Group: class extends Group {
      override isBehindEntry(reader: Reader) {
        return reader.at !== 'latest' && super.isBehindEntry(reader);
      }
    },
  },
  'one-position': {
    rule: 13,
    mistake: 'a range reads the latest of each group',
    scenario: scenarios.snapshot,
    Client: Unsequenced,
  },
  'fresh-position': {
    rule: 13,
    mistake: 'a range reads at the position of an earlier one',
    scenario: scenarios.twoRanges,
    Client: class extends Client {
      override fetchPosition(call: Call) {
        const [earlier] = this.answers;
        if (earlier === undefined) super.fetchPosition(call);
        else this.read(call, earlier.revision);
      }
    },
  },
  'range-behind-entries': {
    rule: 13,
    mistake: 'a range overtakes a write that is under way',
    scenario: scenarios.snapshot,
    Group: class extends Group {
      override isBehindEntry(reader: Reader) {
        return reader.at === 'latest' && super.isBehindEntry(reader);
      }
    },
  },
  'range-behind-locks': {
    rule: 13,
    mistake: 'a range does not wait for what is prepared below its position',
    scenario: scenarios.readBack,
    Group: class extends Group {
      override isBehindLock(reader: Reader) {
        return reader.at === 'latest' && super.isBehindLock(reader);
      }
    },
  },
  'lease-after-fetch': {
    rule: 14,
    mistake: 'a leader checks its lease only before it fetches a position',
    scenario: scenarios.newLeader,
    Group: class extends Group {
      override hasLease() {
        return true;
      }
    },
  },
  'header-revision': {
    rule: 15,
    mistake: 'a read tells a revision of its own group',
    scenario: scenarios.twoRanges,
    Client: Unsequenced,
  },
  'compaction-limit': {
    rule: 15,
    mistake: 'history is compacted up to the highest watermark',
    scenario: scenarios.compacting,
    Client: class extends Client {
      override completeThrough(watermarks: readonly number[]) {
        return Math.max(...watermarks);
      }
    },
  },
  'lease-participant': {
    rule: 15,
    mistake: 'a put takes its lease for alive, and leaves its group out',
    scenario: scenarios.leased,
    Client: class extends Client {
      override keysOf(transaction: Transaction) {
        return super.keysOf(transaction).filter((key) => key !== transaction.lease);
      }
    },
  },
};
