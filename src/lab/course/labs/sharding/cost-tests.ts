import type { NodeId } from '../../../../kernel/address.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { Body, LabTest } from '../../lab.ts';
import { admin, SHARDS } from './configuration.ts';
import {
  appends,
  appendToAll,
  bypassesController,
  CONTROLLER,
  changeAndSettle,
  GROUPS,
  gets,
  perform,
  SETTLE_MS,
  SINGLE_SERVERS,
} from './scenario.ts';
import { plainKey, transaction, transactionalKey } from './service.ts';

/** The handout requires a server to truncate its log at least once in this many requests. */
const TRUNCATION_REQUESTS = 150;
const LARGE_VALUES = 5;
const LARGE_VALUE_LENGTH = 12_000;
const BYTES_WITHOUT_DATA = 50_000;

/** Returns the lowest size of each node while c1 performs enough requests for the logs to be truncated. */
function lowestSizes(cluster: Cluster, request: Body, sizes: () => readonly number[]): readonly number[] {
  let lowest = sizes();
  for (let count = 0; count < TRUNCATION_REQUESTS; count += 1) {
    perform(cluster, 'c1', request);
    lowest = sizes().map((size, index) => Math.min(size, lowest[index] ?? size));
  }
  return lowest;
}

export const costTests: readonly LabTest[] = [
  {
    name: 'message-cost',
    description: 'Counts the messages of single operations, of transactions, and of an idle store.',
    points: 3,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const measure = (what: string, requests: readonly Body[], limit: number): void => {
        const start = cluster.messages.length;
        perform(cluster, 'c1', ...requests);
        cluster.requireAtMost(
          what,
          cluster.messages.slice(start).filter(bypassesController).length / requests.length,
          limit,
        );
      };
      perform(cluster, 'c1', ...gets(SHARDS));
      measure('messages per operation', [...appends(SHARDS, 'a'), ...gets(SHARDS)], 6);
      const transactions = SHARDS.map((shard) => appendToAll([shard, (shard + 5) % 10], 'a'));
      measure('messages per transaction', [...transactions, ...transactions], 24);
      cluster.runFor(SETTLE_MS);
      const start = cluster.messages.length;
      cluster.runFor(5_000);
      cluster.requireAtMost('messages per second while idle', (cluster.messages.length - start) / 5, 200);
    },
  },
  {
    name: 'moved-data',
    description:
      'A shard with 60,000 bytes moves. Its values never reach the controller, and only its new owner keeps them.',
    points: 3,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const character = (): string => cluster.random.integer(36).toString(36);
      const entries = Array.from({ length: LARGE_VALUES }, (_, index) => ({
        key: `large-${index}-1`,
        value: Array.from({ length: LARGE_VALUE_LENGTH }, character).join(''),
      }));
      for (const { key, value } of entries) perform(cluster, 'c1', kv.put(key, value));
      changeAndSettle(cluster, admin.move(1, 'g2'));
      const leak = cluster.messages.find(
        ({ to, json }) => to === CONTROLLER && entries.some(({ value }) => json.includes(value.slice(0, 20))),
      );
      if (leak !== undefined)
        cluster.fail('placement', `${leak.from} sent a value to the controller, which must hold only configurations`);
      const size = (node: NodeId): number => Math.max(cluster.stateBytes(node), cluster.diskBytes(node));
      const [atOldOwner = 0] = lowestSizes(cluster, kv.put(plainKey(0), 'a'), () => [size('g1')]);
      cluster.requireAtMost('bytes at the old owner', atOldOwner, BYTES_WITHOUT_DATA);
      cluster.requireAtMost('bytes at an unrelated node', Math.max(size('g3'), size('c1')), BYTES_WITHOUT_DATA);
      cluster.crash('g1');
      for (const { key } of entries) perform(cluster, 'c2', kv.get(key));
    },
  },
  {
    name: 'bounded-state',
    description: 'Over 300 transactions on the same keys, no group or client grows by more than 4,000 bytes.',
    points: 3,
    stepsMax: 200_000,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const nodes = [...GROUPS.slice(0, 2), 'c1'];
      const sizes = (): number[] => nodes.map((node) => cluster.stateBytes(node) + cluster.diskBytes(node));
      const request = transaction(kv.put(transactionalKey(0), 'a'), kv.put(transactionalKey(5), 'b'));
      const unmeasured = new Array<Body>(TRUNCATION_REQUESTS).fill(request);
      perform(cluster, 'c1', ...unmeasured);
      const before = lowestSizes(cluster, request, sizes);
      perform(cluster, 'c1', ...unmeasured);
      const growth = lowestSizes(cluster, request, sizes).map((size, index) => size - (before[index] ?? size));
      cluster.requireAtMost('bytes of growth', Math.max(0, ...growth), 4_000);
    },
  },
];
