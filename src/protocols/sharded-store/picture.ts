import type { Address } from '../../kernel/address.ts';
import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { downRow, errors, stack, type TableCell, type TableRow, table, upOrDown } from '../picture-table.ts';
import { Client } from './client.ts';
import { Coordinator } from './coordinator.ts';
import { Core } from './core.ts';
import { Group } from './group.ts';
import { partitionOf } from './messages.ts';
import type { Shard } from './shard.ts';
import { branch, type Receipt, versionOf } from './transaction.ts';

const TRANSACTIONS_SHOWN = 3;

/** Draws which group serves which keys, and how far each group is with the latest transactions. */
export function picture(world: World, down?: World): Drawing {
  const shards = upOrDown(Group, world, down).map(([, { shard }]) => shard);
  const owners = upOrDown(Core, world, down)[0]?.[1].map.owners ?? [];
  return stack(drawPartitions(world, shards, owners), drawTransactions(world, shards));
}

function drawPartitions(world: World, shards: readonly Shard[], owners: readonly Address[]): Drawing {
  const partitions = [...new Set([...owners.keys(), ...shards.flatMap((shard) => shard.partitions)])].sort(
    (a, b) => a - b,
  );
  const rows = [...new Set([...shards.map(({ group }) => group), ...owners])].sort().map((name): TableRow => {
    const shard = shards.find(({ group }) => group === name);
    const cells = partitions.map((partition): TableCell | null => {
      if (!shard?.partitions.includes(partition))
        return owners[partition] === name ? { text: '', color: 'quiet', dashed: true } : null;
      const keys = [...new Set(shard.rows.map(({ key }) => key))].filter(
        (key) => partitionOf(key, shard.partitioning) === partition,
      );
      return {
        text: keys.map((key) => `${key}@${versionOf(key, shard.rows)}`).join(' ') || 'empty',
        color: 'blue',
        fill: 'light',
      };
    });
    if (shard === undefined || world.process(name) === undefined) return downRow(name, cells);
    return { name, note: shard.isRetired ? 'retired' : `epoch ${shard.epoch}`, cells };
  });
  return table('partition', partitions.map(String), rows);
}

function drawTransactions(world: World, shards: readonly Shard[]): Drawing {
  const told = world.all(Client).flatMap(([, { answers }]) => answers.filter((answer) => 'transaction' in answer));
  const coordinators = world.all(Coordinator);
  const attempts = [
    ...shards.flatMap(({ votes }) => [...votes.values()]),
    ...coordinators.flatMap(([, { rounds }]) => [...rounds.values()]),
  ].map(({ attempt }) => attempt);
  const ids = [...new Set([...told, ...attempts].map(({ transaction }) => transaction.id))].slice(-TRANSACTIONS_SHOWN);
  const problems: string[] = [];
  const groupRows = shards.map((shard): TableRow => {
    const cells = ids.map((id): TableCell | null => {
      const vote = [...shard.votes.values()].findLast(({ attempt }) => attempt.transaction.id === id);
      if (vote?.isCommitted === false) return { text: 'prepared', color: 'blue', fill: 'light' };
      if (vote !== undefined || shard.receipts.some(({ transaction }) => transaction.id === id)) return COMMITTED;
      const receipt = told.find(({ transaction }) => transaction.id === id);
      const lost = receipt === undefined ? undefined : findLostKey(shard, receipt);
      if (lost === undefined)
        return shard.refusals.keys().some((attempt) => attempt.startsWith(`${id}/`)) ? REFUSED : null;
      problems.push(`The client was told that ${id} committed, but ${shard.group} has dropped its write of ${lost}.`);
      const voter = shards.find(({ votes }) => votes.values().some(({ attempt }) => attempt.transaction.id === id));
      if (voter !== undefined) problems.push(`Only a refusal justifies that, yet ${voter.group} has prepared it.`);
      return { text: 'dropped', color: 'red', fill: 'solid' };
    });
    return world.process(shard.group) === undefined
      ? downRow(shard.group, cells)
      : { name: shard.group, note: '', cells };
  });
  const coordinatorRows = coordinators.map(([name, coordinator]): TableRow => {
    const cells = ids.map((id): TableCell | null => {
      if (
        coordinator instanceof Client &&
        coordinator.answers.some((answer) => 'transaction' in answer && answer.transaction.id === id)
      )
        return COMMITTED;
      const round = [...coordinator.rounds.values()].find(({ attempt }) => attempt.transaction.id === id);
      return round === undefined ? null : { text: `sent ${round.order.type}`, color: 'quiet', dashed: true };
    });
    return { name, note: '', cells };
  });
  return table(
    'transaction',
    ids,
    [...groupRows, ...coordinatorRows].filter(({ cells }) => cells.some((cell) => cell !== null)),
    [
      ...errors(problems),
      {
        text: 'Above: the partitions that each group serves, with key@revision. A dashed partition is not being served. Below: the state of each transaction.',
      },
    ],
  );
}

const COMMITTED: TableCell = { text: 'committed', color: 'green', fill: 'solid' };
const REFUSED: TableCell = { text: 'refused', color: 'purple', fill: 'solid' };

/** Returns a key that the group serves and that the transaction wrote, if the group lacks that write. */
function findLostKey(
  { partitions, partitioning, rows }: Shard,
  { transaction, saw, revision }: Receipt,
): string | undefined {
  return branch(transaction, saw).find(
    (key) => partitions.includes(partitionOf(key, partitioning)) && versionOf(key, rows, revision) !== revision,
  );
}
