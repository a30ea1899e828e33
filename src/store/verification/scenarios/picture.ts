import { processOf } from '../../../kernel/address.ts';
import type { Drawing } from '../../../kernel/picture.ts';
import type { World } from '../../../kernel/spec.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { type TableCell, type TableRow, table } from '../../../protocols/picture-table.ts';
import { Replica } from '../../../replication/replica.ts';
import type { Shard } from '../../api/shard.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { CoreReplica } from '../../sharding/core/replica.ts';
import { NO_MAP, replicaName, type StoreMap } from '../../sharding/map.ts';
import { drawReplicaLogs } from './replica-picture.ts';

const SHARDS_SHOWN = 12;
const KEY_LENGTH_MAX = 8;

/** Draws the placement of the shards of a sharded store, and otherwise the replicas' logs. */
export function storePicture(world: World, down?: World): Drawing {
  const maps = world.all(CoreReplica).map(([, { machine }]) => machine.state.map);
  const [map = NO_MAP] = maps.sort((a, b) => b.version - a.version);
  if (map.shards.length > 0) return drawShards(world, map);
  return drawReplicaLogs(replicasIn(world), replicasIn(down));
}

function replicasIn(world: World | undefined): readonly Replica[] {
  return world?.all(Replica).flatMap(([at, replica]) => (processOf(at) === REPLICA ? [replica] : [])) ?? [];
}

function drawShards(world: World, { shards, groups, splits, merges = [] }: StoreMap): Drawing {
  const nodes = [
    ...new Set([...groups.values()].flatMap(({ replicas, move }) => [...replicas, ...(move?.to ?? [])])),
  ].sort();
  const rows = shards.slice(0, SHARDS_SHOWN).map((shard): TableRow => {
    const placement = groups.get(shard.group);
    const running = world.all(Replica).filter(([at]) => processOf(at) === replicaName(shard.group));
    const cells = nodes.map((node): TableCell | null => {
      const replica = running.find(([, each]) => each.node === node)?.[1];
      if (replica?.isLeader === true) return { text: 'L', color: 'blue', fill: 'solid' };
      if (placement?.move?.to.includes(node) && !placement.move.from.includes(node))
        return { text: '+', color: 'green', dashed: true };
      if (!placement?.replicas.includes(node)) return null;
      return replica === undefined
        ? { text: '✕', color: 'quiet', dashed: true }
        : { text: '', color: 'blue', fill: 'light' };
    });
    const isSplitting = splits.some(({ kept }) => kept.group === shard.group);
    const isMerging = merges.some(({ left, right }) => left.group === shard.group || right.group === shard.group);
    const change = isSplitting ? ', splitting' : isMerging ? ', merging' : '';
    return { name: `group ${shard.group}`, note: describeKeys(shard) + change, cells };
  });
  const more = shards.length > SHARDS_SHOWN ? ` The first ${SHARDS_SHOWN} of ${shards.length} shards are shown.` : '';
  return table('node', nodes, rows, [
    {
      text: `Each row is a shard with its keys, and each box is a replica. L: leader. +: being added. ✕: not running.${more}`,
    },
  ]);
}

function describeKeys({ from, to, partition }: Shard): string {
  if (partition !== null) return `partition ${partition.index}`;
  return `${from === '' ? 'start' : from.slice(0, KEY_LENGTH_MAX)} to ${to === MAX_KEY ? 'end' : to.slice(0, KEY_LENGTH_MAX)}`;
}
