import { Group } from '../group.ts';
import type { Of } from '../messages.ts';
import * as scenarios from '../scenarios.ts';
import { Shard } from '../shard.ts';
import type { Mutants } from '../system.ts';

export const splits: Mutants = {
  epochs: {
    rule: 18,
    mistake: 'the map has no epochs: a group serves whoever asks',
    scenario: scenarios.splitting,
    Shard: class extends Shard {
      override isCurrent() {
        return true;
      }
    },
  },
  'copy-watermark': {
    rule: 19,
    mistake: 'the first copy counts as complete up to the last entry',
    scenario: scenarios.splitInDoubt,
    Group: class extends Group {
      override copiesThrough() {
        return this.shard.number;
      }
    },
  },
  drain: {
    rule: 19,
    mistake: 'the new group opens while the source has its keys prepared',
    scenario: scenarios.splitInDoubt,
    Group: class extends Group {
      override isDrained() {
        return true;
      }
    },
  },
  'whole-rest': {
    rule: 19,
    mistake: 'the last copy ends at the watermark',
    scenario: scenarios.splitInDoubt,
    Group: class extends Group {
      override rest(cede: Of<'cede'>) {
        return super.rest(cede).filter(({ revision }) => revision <= this.shard.watermark());
      }
    },
  },
  'copied-receipts': {
    rule: 19,
    mistake: 'the new group opens without the receipts',
    scenario: scenarios.splitAndRetry,
    Shard: class extends Shard {
      override open(order: Of<'open'>) {
        return super.open({ ...order, receipts: [] });
      }
    },
  },
};
