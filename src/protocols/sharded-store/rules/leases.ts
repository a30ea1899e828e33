import { Core } from '../core.ts';
import * as scenarios from '../scenarios.ts';
import { Shard } from '../shard.ts';
import type { Mutants } from '../system.ts';

export const leases: Mutants = {
  'prepared-references': {
    rule: 25,
    mistake: 'narrowing removes the reference of a put that is prepared in the lease group',
    scenario: scenarios.narrowAndPut,
    Core: class extends Core {
      override concurrentAttachments(committed: readonly number[]) {
        return committed;
      }
    },
  },
  'committed-references': {
    rule: 25,
    mistake: 'narrowing removes the reference of a put that committed after the group had replied',
    scenario: scenarios.narrowAndPut,
    Core: class extends Core {
      override concurrentAttachments() {
        return this.attaching;
      }
    },
  },
  'narrowing-epoch': {
    rule: 25,
    mistake: 'a group that has handed off its key with the lease replies that it has none',
    scenario: scenarios.narrowAndSplit,
    Shard: class extends Shard {
      override isUnused() {
        return this.leasedKeys().length === 0;
      }
    },
  },
  'narrowing-merge': {
    rule: 25,
    mistake: 'a narrowing that began before a merge replaces the widened references',
    scenario: scenarios.narrowAndMerge,
    Core: class extends Core {
      override cancelNarrowing() {}
    },
  },
};
