import { type Address, nodeOf, Process } from '../../kernel/index.ts';
import { type Membership, membershipOf } from '../../protocols/index.ts';
import { type GroupId, replicaOf } from './map.ts';
import type { CoreNews } from './messages.ts';

/** A group's replica is made from this. */
export interface Seed {
  readonly group: GroupId;
  readonly initial: Membership | null;
}

/** Keeps on its node the replicas that the map places there. */
export class Steward extends Process<CoreNews> {
  override onMessage(_from: Address, { map }: CoreNews): void {
    for (const [group, { replicas }] of map.groups)
      if (replicas.includes(nodeOf(this.self)))
        this.spawn(replicaOf(group), { group, initial: membershipOf(replicas) } satisfies Seed);
  }
}
