import type { Spec } from '../../kernel/index.ts';
import { Client } from './client.ts';
import { Core } from './core.ts';
import { Shard } from './shard.ts';

/** So much all keys hold together. */
export const TOTAL = 0;

export const spec: Spec = {
  invariants: {
    /** A transaction happens at all its shards or at none. */
    atomic: (world) => {
      const shards = world.all(Shard);
      for (const [at, { outcomes }] of shards) {
        for (const [id, outcome] of outcomes) {
          const other = shards.find(([, each]) => outcome === 'committed' && each.outcomes.get(id) === 'refused');
          if (other !== undefined) return `${id} is committed at ${at}, and refused at ${other[0]}`;
        }
      }
      return null;
    },
    oneOwner: (world) => {
      const owned = world.all(Shard).flatMap(([, { partitions }]) => [...partitions]);
      const twice = owned.find((partition, at) => owned.indexOf(partition) !== at);
      return twice === undefined ? null : `partition ${twice} is at two shards`;
    },
    /** An amount taken from one key is added to another; while all are up and nothing is in doubt or on its way, that shows. */
    nothingIsLost: (world) => {
      const shards = world.all(Shard).map(([, shard]) => shard);
      const isStill = shards.every(({ prepared, leaving }) => prepared.size === 0 && leaving === null);
      const partitions = shards.reduce((sum, shard) => sum + shard.partitions.size, 0);
      const all = world.all(Core)[0]?.[1].owners.length;
      const sum = shards.reduce((total, { values }) => total + [...values.values()].reduce((a, b) => a + b, 0), 0);
      return !isStill || partitions !== all || sum === TOTAL ? null : `the keys hold ${sum} together`;
    },
  },
  goals: {
    allIsMoved: (world) => world.all(Client).every(([, { committed, transfers }]) => committed === transfers),
    aPartitionHasMoved: (world) => world.all(Core).some(([, { epoch, moving }]) => epoch > 0 && moving === null),
  },
};
