/** Runs in which something from a shard's former owner outlasts a move: a request that it has seen, or its answer. */
import type { NodeId } from '../../../../kernel/address.ts';
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { deliver, distinctMessages, runWhileBusy, sentBy } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { admin } from './configuration.ts';
import {
  appends,
  appendToAll,
  CONTROLLER,
  change,
  changeAndSettle,
  GROUPS,
  gets,
  joinThirdGroup,
  MIGRATION_MS,
  OPERATOR,
  perform,
  REPLY_WITHIN_MS,
  RETRIES_MS,
  readAll,
  recoveryDeadline,
  SETTLE_MS,
  type Shards,
} from './scenario.ts';
import { plainKey } from './service.ts';

const { move } = admin;
/** A key of shard 0 that only c1 uses, so that no later write and no transfer overwrites it. */
const OWN_KEY = 'own0';
const WRITE = kv.append(OWN_KEY, 'once;');

/**
 * Shard 0 moves from g1 to g2 and back, while a write that g1 has seen has no reply. It has reached g1 before the first
 * move or after it, and the client retries either while the shard is away or when it is back.
 */
function moveAwayAndBack(writes: 'beforeMove' | 'afterMove', retries: 'whileAway' | 'whenBack'): LabTest['run'] {
  return (cluster) => {
    perform(cluster, 'c1', ...appends([0], 'a'));
    if (writes === 'afterMove') changeAndSettle(cluster, move(0, 'g2'));
    cluster.cut(oneWay({ from: [...GROUPS, CONTROLLER], to: ['c1'] }));
    cluster.begin('c1', WRITE);
    cluster.runFor(RETRIES_MS);
    cluster.isolate('c1');
    if (writes === 'beforeMove') changeAndSettle(cluster, move(0, 'g2'));
    perform(cluster, 'c2', ...appends([0], 'b'));
    if (retries === 'whileAway') {
      cluster.heal();
      cluster.finish(recoveryDeadline(0));
    }
    changeAndSettle(cluster, move(0, 'g1'));
    cluster.heal();
    cluster.finish(recoveryDeadline(0));
    perform(cluster, 'c3', kv.get(OWN_KEY), ...gets([0]));
  };
}

export const RETURNING_SHARDS: readonly LabTest['run'][] = [
  moveAwayAndBack('beforeMove', 'whenBack'),
  moveAwayAndBack('afterMove', 'whenBack'),
  moveAwayAndBack('afterMove', 'whileAway'),
];

function settleWithThirdGroup(cluster: Cluster): Shards {
  const shards = joinThirdGroup(cluster);
  cluster.runFor(SETTLE_MS);
  return shards;
}

/** Cuts a link in one direction, runs `action`, and returns what was lost on the link. It stays cut. */
function hold(cluster: Cluster, from: NodeId, to: NodeId, action: () => void): ObservedMessage[] {
  const sentBefore = cluster.messages.length;
  cluster.cut([[from, to]]);
  action();
  return distinctMessages(cluster.messages.slice(sentBefore).filter(sentBy([from], [to])));
}

/**
 * A shard moves from g1 to g2 and back. The first acknowledgements of its receipt are held until g1 hands it to `next`,
 * which g1 cannot reach. If g1 counts them, it deletes the only copy.
 * @param passing  number of messages from g2 that arrive first: a group that pulls a shard asks before it acknowledges
 */
function holdReceipt(next: 'g2' | 'g3', passing: 0 | 1): LabTest['run'] {
  return (cluster) => {
    const [shard] = settleWithThirdGroup(cluster);
    perform(cluster, 'c1', ...appends([shard], 'a'));
    const held = hold(cluster, 'g2', 'g1', () => {
      const sentBefore = cluster.messages.length;
      change(cluster, move(shard, 'g2'));
      cluster.runFor(2 * MIGRATION_MS);
      deliver(
        cluster,
        cluster.messages
          .slice(sentBefore)
          .filter(sentBy(['g2'], ['g1']))
          .slice(0, passing),
      );
      cluster.runFor(RETRIES_MS);
    });
    cluster.heal();
    change(cluster, move(shard, 'g1'));
    cluster.runFor(SETTLE_MS);
    cluster.perform('c1', kv.append(plainKey(shard), 'b'), recoveryDeadline(2));

    cluster.cut([['g1', next]]);
    cluster.perform(OPERATOR, move(shard, next), recoveryDeadline(0));
    cluster.runFor(2 * MIGRATION_MS);
    deliver(cluster, held);
    cluster.runFor(RETRIES_MS);
    cluster.heal();
    cluster.perform('c2', kv.get(plainKey(shard)), recoveryDeadline(3));
  };
}

export const HELD_RECEIPTS: readonly LabTest['run'][] = [
  holdReceipt('g3', 0),
  holdReceipt('g2', 0),
  holdReceipt('g3', 1),
];

/**
 * A group's answers in a transaction are held while its shard moves to g3, if the protocol lets it, and is written there.
 * They arrive when the other group cannot reach g3.
 */
function holdVote(voter: 'g1' | 'g2'): LabTest['run'] {
  return (cluster) => {
    const [first, second] = settleWithThirdGroup(cluster);
    const pair = [first, second];
    const [moving, coordinator] = voter === 'g1' ? [first, 'g2'] : [second, 'g1'];
    perform(cluster, 'c1', appendToAll(pair, 'a'));
    const held = hold(cluster, voter, coordinator, () => {
      cluster.begin('c1', appendToAll(pair, 'held;'));
      cluster.runFor(RETRIES_MS);
    });
    cluster.partition([coordinator], ['g3']);
    change(cluster, move(moving, 'g3'));
    cluster.runFor(MIGRATION_MS);
    cluster.begin('c2', appendToAll([moving], 'moved;'));
    runWhileBusy(cluster, ['c2'], REPLY_WITHIN_MS / 2);
    // A coordinator that has aborted may have to hear from the former owner before it tries again with g3.
    cluster.heal();
    cluster.partition([coordinator], ['g3']);
    cluster.runFor(3 * RETRIES_MS);
    deliver(cluster, held);
    cluster.runFor(RETRIES_MS);
    cluster.heal();
    cluster.finish(recoveryDeadline(1));
    cluster.perform('c3', readAll(pair), recoveryDeadline(1));
  };
}

/** Either group may be the coordinator. */
export const HELD_VOTES: readonly LabTest['run'][] = [holdVote('g2'), holdVote('g1')];
