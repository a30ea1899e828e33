/** The controller alone, then groups without changes, one moving shard and one transaction. None has faults. */
import { kv } from '../../key-value.ts';
import type { Lab } from '../../lab.ts';
import { admin } from './configuration.ts';
import { appendToAll, changeAndSettle, gets, PAIR, perform, readAll, SINGLE_SERVERS } from './scenario.ts';
import { plainKey } from './service.ts';

const nodes = SINGLE_SERVERS;

export const firstSteps: NonNullable<Lab['firstSteps']> = [
  {
    name: 'first-query',
    description: 'A query returns configuration 0. No group is needed.',
    nodes,
    run: (cluster) => perform(cluster, 'c1', admin.query()),
  },
  {
    name: 'first-change',
    description: 'A move creates configuration 1, which another client sees. The shard need not move yet.',
    nodes,
    run(cluster) {
      perform(cluster, 'c1', admin.move(0, 'g2'));
      perform(cluster, 'c2', admin.query());
    },
  },
  {
    name: 'fixed-shards',
    description: 'One client puts and gets a key of each of two groups. The configuration does not change.',
    nodes,
    run: (cluster) => perform(cluster, 'c1', ...PAIR.map((shard) => kv.put(plainKey(shard), 'a')), ...gets(PAIR)),
  },
  {
    name: 'first-migration',
    description: 'A group with one key leaves. It is then shut down, and a client gets the key from the other group.',
    nodes,
    run(cluster) {
      perform(cluster, 'c1', kv.put(plainKey(0), 'a'));
      changeAndSettle(cluster, admin.leave('g1'));
      cluster.crash('g1');
      perform(cluster, 'c1', ...gets([0]));
    },
  },
  {
    name: 'local-transaction',
    description: 'One transaction writes two shards of the same group, and the next reads them.',
    nodes,
    run: (cluster) => perform(cluster, 'c1', appendToAll([0, 1], 'a'), readAll([0, 1])),
  },
  {
    name: 'first-commit',
    description: 'One transaction writes shards of two groups, and the next reads them.',
    nodes,
    run: (cluster) => perform(cluster, 'c1', appendToAll(PAIR, 'a'), readAll(PAIR)),
  },
];
