import { linksBetween, oneWay } from '../../../../runtimes/sim/faults.ts';
import { runWhileBusy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv, randomRequests } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { caseOf, inTurn, repeated } from '../cases.ts';
import { admin, type Configuration, SHARDS } from './configuration.ts';
import { HELD_RECEIPTS, RETURNING_SHARDS } from './former-roles.ts';
import {
  ALL_CLIENTS,
  appends,
  CLIENTS,
  CONTROLLER,
  change,
  changeAndSettle,
  GROUPS,
  gets,
  INTERRUPTIONS,
  interrupt,
  isBetweenGroups,
  OPERATOR,
  perform,
  REPLY_WITHIN_MS,
  randomChanges,
  recoveryDeadline,
  repair,
  runUntilSent,
  SINGLE_SERVERS,
  UNRELIABLE,
} from './scenario.ts';
import { INITIAL, plainKey } from './service.ts';

const { join, leave, move } = admin;

function shardsOf(group: string, { owners }: Configuration): number[] {
  return SHARDS.filter((shard) => owners[shard] === group);
}

function loseReplies(cluster: Cluster): void {
  perform(cluster, 'c1', ...appends([0], 'a'));
  perform(cluster, 'c2', ...appends([5], 'b'));
  cluster.cut(oneWay({ from: GROUPS, to: ['c1'] }));
  cluster.begin('c1', kv.append(plainKey(0), 'c'));
  cluster.runFor(1_000);
  // The new owner has a later reply for c2 than the one that arrives with the shard.
  perform(cluster, 'c2', ...appends([0], 'd'));
  cluster.cut(oneWay({ from: GROUPS, to: ['c2'] }));
  cluster.begin('c2', kv.append(plainKey(5), 'e'));
  changeAndSettle(cluster, leave('g1'));
  cluster.crash('g1');
  perform(cluster, 'c3', ...appends([0, 5], 'f'));
  cluster.heal();
  cluster.finish(REPLY_WITHIN_MS);
  perform(cluster, 'c3', ...gets([0, 5]));
}

function moveBackAndForth(cluster: Cluster): void {
  const moves = 3 + (cluster.seed % 2);
  const heldMs = 1_500 * moves;
  perform(cluster, 'c1', ...appends([0], 'a'));
  const endMs = cluster.nowMs + heldMs;
  cluster.inject([{ type: 'hold', links: linksBetween(['g1'], ['g2']), share: 0.5, atMs: 0, forMs: heldMs }]);
  for (let count = 1; count <= moves; count += 1) {
    change(cluster, move(0, count % 2 === 1 ? 'g2' : 'g1'));
    cluster.submit('c1', appends([0], `${count}`), 500);
    cluster.runFor(1_200);
  }
  cluster.runFor(Math.max(0, endMs - cluster.nowMs) + 100);
  cluster.finish(recoveryDeadline(moves));
  for (const client of CLIENTS) cluster.perform(client, kv.append(plainKey(0), client), recoveryDeadline(moves));
}

export const migrationTests: readonly LabTest[] = [
  {
    name: 'independent-groups',
    description:
      'Before and after two changes, each group serves its shards while it is cut off from all other servers.',
    points: 4,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const useEachGroupAlone = (configuration: Configuration): void => {
        perform(cluster, 'c1', ...gets(SHARDS));
        for (const group of configuration.members) {
          cluster.isolate('c1', group);
          perform(cluster, 'c1', ...appends(shardsOf(group, configuration), `${configuration.number}`));
          cluster.heal();
        }
      };
      perform(cluster, 'c2', kv.put('x0', 'a'), kv.put('long-name-15', ''), kv.get('x0'), kv.get('long-name-15'));
      useEachGroupAlone(INITIAL);
      cluster.runFor(REPLY_WITHIN_MS);
      changeAndSettle(cluster, join('g3'));
      useEachGroupAlone(changeAndSettle(cluster, move(0, 'g2')));
      perform(cluster, 'c2', kv.get('x0'), kv.get('long-name-15'), ...gets(SHARDS));
    },
  },
  {
    name: 'join-and-leave',
    description: 'Groups join, leave and join again. A group that has left is shut down once the change has settled.',
    points: 4,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      perform(cluster, 'c1', ...appends(SHARDS, 'a'));
      for (const [index, request] of [join('g3'), leave('g1'), join('g1')].entries()) {
        changeAndSettle(cluster, request);
        perform(cluster, 'c1', ...appends(SHARDS, `${index}`));
      }
      // Nobody uses the keys in between, so the shards must move without being asked for.
      for (const group of ['g2', 'g3']) {
        changeAndSettle(cluster, leave(group));
        cluster.crash(group);
      }
      for (const client of ['c1', 'c2']) perform(cluster, client, ...gets(SHARDS));
    },
  },
  {
    name: 'retry-after-move',
    description:
      'The reply to an append is lost, and the shard moves, or moves away and back, before the client retries.',
    points: 4,
    nodes: SINGLE_SERVERS,
    ...inTurn([loseReplies, ...RETURNING_SHARDS]),
  },
  {
    name: 'interrupted-migration',
    description:
      'After each message of a migration in turn, the groups are cut apart, and one may crash. Clients keep writing.',
    points: 4,
    seeds: 4 * INTERRUPTIONS.length,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const { chosen: crashing, round } = caseOf(cluster, INTERRUPTIONS);
      perform(cluster, 'c1', ...appends([0, 5], 'a'));
      change(cluster, move(0, 'g2'));
      runUntilSent(cluster, round, isBetweenGroups);
      interrupt(cluster, crashing);
      for (const client of ['c1', 'c2']) cluster.submit(client, appends([0, 0, 0], client), 300);
      cluster.runFor(500);
      repair(cluster);
      cluster.finish(recoveryDeadline(1));
      cluster.perform('c3', kv.get(plainKey(0)), recoveryDeadline(1));
    },
  },
  {
    name: 'stuck-migration',
    description: 'A group is down during a change. All shards whose old and new owners are up stay available.',
    points: 4,
    seeds: 4,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const { chosen: down, round } = caseOf(cluster, ['g1', 'g2']);
      perform(cluster, 'c1', ...appends(SHARDS, 'a'));
      // First g3 waits for shards of the group that is down, then it cannot hand shards to that group.
      const before = round === 1 ? INITIAL : changeAndSettle(cluster, join('g3'));
      cluster.crash(down);
      const after = changeAndSettle(cluster, round === 1 ? join('g3') : leave('g3'));
      const isStuck = (shard: number): boolean => [before, after].some(({ owners }) => owners[shard] === down);
      const moving = SHARDS.filter((shard) => before.owners[shard] !== after.owners[shard]);
      cluster.submit('c2', appends(moving.filter(isStuck), 'b'));
      const available = SHARDS.filter((shard) => !isStuck(shard));
      perform(cluster, 'c1', ...appends(available, 'c'));
      cluster.restart(down);
      cluster.finish(recoveryDeadline(1));
      for (const request of gets(SHARDS)) cluster.perform('c1', request, recoveryDeadline(1));
    },
  },
  {
    name: 'missed-configurations',
    description: 'One group is cut off during several changes, in which groups swap shards and shards pass through it.',
    points: 4,
    seeds: 6,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const { chosen: behind, round } = caseOf(cluster, GROUPS);
      const shards = [0, 1, 5, 6];
      perform(cluster, 'c1', ...appends(shards, 'a'));
      // In the second round, the group learns each configuration but cannot act on it.
      cluster.partition([behind], round === 1 ? [CONTROLLER] : GROUPS.filter((group) => group !== behind));
      const swap = [move(0, 'g2'), move(5, 'g1')];
      const changes = [...swap, move(1, 'g2'), join('g3'), move(6, 'g3'), move(1, 'g1'), move(6, 'g1'), leave('g3')];
      for (const client of CLIENTS)
        cluster.submit(client, randomRequests(cluster, client, 8, shards.map(plainKey)), 300);
      for (const request of changes) {
        change(cluster, request);
        cluster.runFor(300);
      }
      cluster.heal();
      cluster.finish(recoveryDeadline(changes.length));
      for (const request of gets(SHARDS)) cluster.perform('c1', request, recoveryDeadline(changes.length));
    },
  },
  {
    name: 'late-transfers',
    description:
      "A shard moves back and forth. Some messages between the groups, such as a former owner's, arrive only after that.",
    points: 3,
    nodes: SINGLE_SERVERS,
    ...inTurn([...repeated(6, moveBackAndForth), ...HELD_RECEIPTS]),
  },
  {
    name: 'concurrent-changes',
    description: 'Three clients work during random changes, on a network that loses, duplicates and reorders messages.',
    points: 4,
    seeds: 5,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const shards = [0, 4, 9];
      const changes = randomChanges(cluster, 2 * cluster.seed, shards);
      cluster.setNetwork(UNRELIABLE);
      cluster.submit(OPERATOR, changes, 200);
      for (const client of CLIENTS)
        cluster.submit(client, randomRequests(cluster, client, 4 * cluster.seed, shards.map(plainKey)), 50);
      runWhileBusy(cluster, ALL_CLIENTS, 1_000 * cluster.seed);
      cluster.setNetwork({});
      cluster.finish(recoveryDeadline(changes.length));
      for (const request of gets(shards)) cluster.perform('c1', request, recoveryDeadline(changes.length));
    },
  },
  {
    name: 'search-migration',
    description:
      'Model checks two clients from each of the first phases of a migration, with timeouts, a duplicate and a crash.',
    points: 3,
    seeds: 3,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const key = plainKey(0);
      perform(cluster, 'c1', kv.append(key, 'a'));
      change(cluster, move(0, 'g2'));
      runUntilSent(cluster, cluster.seed, isBetweenGroups);
      cluster.search({
        requests: { c1: [kv.append(key, 'b'), kv.get(key)], c2: [kv.append(key, 'c'), kv.get(key)] },
        timers: 6,
        timersAt: ['c1', 'c2', 'g1', 'g2'],
        duplicates: 1,
        crashes: 1,
        crashing: ['g1', 'g2'],
        delivers: (from, to) => from !== 'g3' && to !== 'g3',
        states: 1_500,
        walks: 100,
      });
      cluster.perform('c2', kv.get(key), recoveryDeadline(1));
    },
  },
];
