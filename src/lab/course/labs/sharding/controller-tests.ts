import { runWhileBusy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import type { LabTest } from '../../lab.ts';
import { admin, checkRebalancing, configurationIn, SHARDS } from './configuration.ts';
import {
  ALL_CLIENTS,
  CLIENTS,
  CONTROLLER,
  nodesWith,
  OPERATOR,
  perform,
  REPLY_WITHIN_MS,
  randomChanges,
  recoveryDeadline,
  SINGLE_SERVERS,
} from './scenario.ts';
import { INITIAL } from './service.ts';

const TWELVE_GROUPS = Array.from({ length: 12 }, (_, index) => `g${index + 1}`);

/** A client that has missed a change must not answer a query from its cache, however long it waits. */
function queryWhileCutOff(cluster: Cluster): void {
  const { members } = configurationIn(cluster.perform(OPERATOR, admin.query(), REPLY_WITHIN_MS));
  cluster.isolate(OPERATOR);
  cluster.perform('c1', admin.move(0, cluster.random.pick(members)), recoveryDeadline(0));
  cluster.submit(OPERATOR, [admin.query()]);
  cluster.runFor(1_000 * cluster.seed);
  cluster.heal();
  cluster.finish(recoveryDeadline(0));
}

export const controllerTests: readonly LabTest[] = [
  {
    name: 'configurations',
    description: 'Joins, leaves, moves and queries, some of which must be refused.',
    points: 3,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const { join, leave, move, query } = admin;
      perform(cluster, 'c1', query(), move(0, 'g2'), move(0, 'g2'), move(1, 'g3'), leave('g3'), join('g1'), join('g3'));
      perform(cluster, 'c2', query(), move(9, 'g3'), leave('g1'), leave('g2'), leave('g3'), join('g1'));
      perform(cluster, 'c1', query());
    },
  },
  {
    name: 'rebalancing',
    description: 'Every join and leave balances the shards with the fewest moves, with up to twelve groups.',
    points: 4,
    seeds: 3,
    nodes: nodesWith(1, TWELVE_GROUPS),
    run(cluster) {
      const groups = TWELVE_GROUPS.slice(0, 4 * cluster.seed);
      const requests = [...randomChanges(cluster, 25, SHARDS, groups), ...groups.map(admin.join)];
      let before = INITIAL;
      for (const request of [...requests, ...cluster.random.shuffle(groups).map(admin.leave)]) {
        const reply = cluster.perform(OPERATOR, request, REPLY_WITHIN_MS);
        if (reply.type === 'refused') continue;
        const after = configurationIn(reply);
        const problem = request.type === 'move' ? null : checkRebalancing(before, after);
        if (problem !== null)
          cluster.fail('rebalancing', `after the ${request.type} of ${request['group']}, ${problem}`);
        before = after;
      }
    },
  },
  {
    name: 'controller-faults',
    description:
      'Three clients change the configuration while messages are lost and duplicated, and the controller restarts. Then a client is cut off.',
    points: 3,
    seeds: 5,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      cluster.setNetwork({ loss: 0.25, duplication: 0.25, latency: { minMs: 1, meanMs: 20, maxMs: 300 } });
      for (const client of CLIENTS) {
        const changes = randomChanges(cluster, 1 + cluster.seed);
        cluster.submit(client, [...changes, admin.query()]);
      }
      cluster.inject([{ type: 'crash', nodes: [CONTROLLER], atMs: 200 * cluster.seed, forMs: 100 }]);
      cluster.runFor(200 * cluster.seed + 100);
      runWhileBusy(cluster, ALL_CLIENTS, 3_000);
      cluster.setNetwork({});
      cluster.finish(REPLY_WITHIN_MS);
      cluster.crash(CONTROLLER);
      cluster.restart(CONTROLLER);
      queryWhileCutOff(cluster);
    },
  },
];
