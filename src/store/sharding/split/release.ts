import type { Shard } from '../../api/shard.ts';
import { CORE } from '../map.ts';
import { type Continuation, sendCommand, Task } from '../router/task.ts';

/**
 * Tells a source how its split or merge has ended.
 *
 * A transfer takes effect when the core publishes the map that gives the keys to the new group. Until then no router
 * sends that group a request, even if it has opened, and the sources keep all their rows, votes and deduplication
 * records. So the core can instead log `cancelTransfer`, which deletes the new group and gives the sources their old
 * ranges. Their epoch rises by two, because a source may or may not have executed `cede`, or may receive it later.
 *
 * Either way the core lists the source's shard in `StoreMap.releases`, and this task sends it to the source. The source
 * serves that shard, resumes compaction, and purges the rows of other keys. Each source has its own task, so one that
 * is down delays no other.
 *
 * Rule 24 of docs/internals/sharding-protocol.md is the model-checked form of this argument.
 */
export class ReleaseTask extends Task<unknown> {
  readonly shard: Shard;

  constructor(shard: Shard) {
    super();
    this.shard = shard;
  }

  static nameOf({ group, epoch }: Shard): string {
    return `release ${group} ${epoch}`;
  }

  begin(): Continuation<unknown> {
    const { shard } = this;
    return this.after(sendCommand(shard.group, { type: 'release', shard }), 'onReleased');
  }

  onReleased(): Continuation<unknown> {
    return this.after(sendCommand(CORE, { type: 'released', shard: this.shard }), 'end');
  }
}
