import { assert } from '../../../kernel/assert.ts';
import { CORE, type Split } from '../map.ts';
import { type Continuation, sendCommand } from '../router/task.ts';
import { TransferTask } from './transfer.ts';

/**
 * Splits a shard: moves its upper keys to new groups. Enabling sharding is a split too, with the core as the source.
 *
 * 1. Transfer the keys, and open the new groups (`transfer.ts`).
 * 2. `splitDone`: the core publishes the new map.
 * 3. `release`: the source deletes the copied rows in the background (`release.ts`).
 *
 * Enabling sharding cannot be canceled, nor can a split that began before format 8. Their source is told to `purge` the
 * rows before step 2, and needs no step 3.
 */
export class SplitTask extends TransferTask {
  readonly split: Split;

  constructor(split: Split) {
    const { kept, heirs } = split;
    const last = heirs.at(-1);
    assert(last !== undefined, () => `the split of group ${kept.group} must create at least one shard`);
    super([{ kept, span: { single: false, from: kept.to, to: last.to } }], heirs);
    this.split = split;
  }

  static nameOf({ kept }: Split): string {
    return `split ${kept.group} ${kept.epoch}`;
  }

  onOpen(): Continuation<unknown> {
    const { kept, isCancelable } = this.split;
    if (isCancelable) return this.publish();
    return this.after(sendCommand(kept.group, { type: 'purge', kept }), 'publish');
  }

  publish(): Continuation<unknown> {
    return this.after(sendCommand(CORE, { type: 'splitDone', kept: this.split.kept }), 'end');
  }
}
