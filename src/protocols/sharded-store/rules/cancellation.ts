import type { Address } from '../../../kernel/address.ts';
import { Core, ownerOf } from '../core.ts';
import type { Entry, Merge, ShardMap, Split } from '../messages.ts';
import * as scenarios from '../scenarios.ts';
import { Shard } from '../shard.ts';
import type { Mutants } from '../system.ts';

export const cancellation: Mutants = {
  'early-cancel': {
    rule: 24,
    mistake: 'a split can be canceled after the map has changed',
    scenario: scenarios.canceledSplit,
    Core: class extends Core {
      ended: readonly [readonly Address[], Split, ShardMap] | null = null;

      override end(split: Split) {
        this.ended = [[ownerOf(split.partition, this.map)], split, this.map];
        super.end(split);
      }

      override cancel() {
        if (this.ended === null) super.cancel();
        else this.takeBack(...this.ended);
      }
    },
  },
  'late-purge': {
    rule: 24,
    mistake: 'the source of a split deletes the copied rows before the map has changed',
    scenario: scenarios.canceledSplit,
    Shard: class extends Shard {
      override execute(entry: Entry) {
        const answer = super.execute(entry);
        if (entry.order.type !== 'cede') return answer;
        const { copied } = entry.order;
        const kept = this.partitions.flatMap((partition) => this.rowsOf(partition));
        this.rows = this.rows.filter((row) => kept.includes(row) || row.revision > copied);
      }
    },
  },
  'cancel-epoch': {
    rule: 24,
    mistake: 'the sources of a canceled merge get the epoch that the handoff gives them',
    scenario: scenarios.canceledMerge,
    Core: class extends Core {
      override epochAfterCancel({ epoch }: Split | Merge) {
        return epoch;
      }
    },
  },
  'late-handoff': {
    rule: 24,
    mistake: 'a source hands off its keys although the merge was canceled',
    scenario: scenarios.canceledMerge,
    Shard: class extends Shard {
      override isLate() {
        return false;
      }
    },
  },
};
