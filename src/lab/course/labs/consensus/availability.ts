/** The tests of normal operation, and of which servers must and must not answer. */
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { replay, sentBy, without } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { inTurn } from '../cases.ts';
import {
  CLIENTS,
  ELECTION_MS,
  FIVE,
  HEARTBEAT_MS,
  nodesWith,
  perform,
  REPLY_WITHIN_MS,
  recover,
  requireNoReply,
  rotated,
  submitRandom,
  THREE,
  warmUp,
  warmUpAll,
} from './steps.ts';

function isolateEachServer(cluster: Cluster): void {
  const leader = warmUp(cluster, THREE);
  for (const server of rotated(THREE, THREE.indexOf(leader))) {
    const cutAtMs = cluster.nowMs;
    cluster.isolate(server, ...CLIENTS.slice(0, 2));
    cluster.begin('c2', kv.get('x'));
    perform(cluster, 'c3', kv.append('x', `without-${server};`));
    cluster.begin('c1', kv.get('x'));
    cluster.runFor(HEARTBEAT_MS);
    replay(cluster, (message) => message.atMs < cutAtMs && sentBy(THREE, [server])(message));
    requireNoReply(cluster, ['c1', 'c2'], [server]);
    recover(cluster, THREE);
  }
}

/** The answers for one read reach the leader after its replacement. They prove nothing about a later read. */
function acknowledgeLate(cluster: Cluster): void {
  const leader = warmUpAll(cluster, THREE);
  const followers = without(THREE, leader);
  const sentBefore = cluster.messages.length;
  cluster.cut(oneWay({ from: followers, to: [leader] }));
  cluster.begin('c2', kv.get('x'));
  cluster.runFor(HEARTBEAT_MS);
  const answers = cluster.messages.slice(sentBefore).filter(sentBy(followers, [leader]));
  cluster.holdTimers(leader);
  cluster.isolate(leader, 'c1', 'c2');
  perform(cluster, 'c3', kv.append('x', 'new;'));
  cluster.begin('c1', kv.get('x'));
  cluster.runFor(HEARTBEAT_MS);
  cluster.redeliver(answers);
  cluster.runFor(HEARTBEAT_MS);
  recover(cluster, THREE);
}

export const availabilityTests: readonly LabTest[] = [
  {
    name: 'one-client',
    description: 'One client gets, puts and appends, with three servers and no faults.',
    points: 3,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [read, add] = [kv.get('x'), kv.append('x', 'b')];
      cluster.submit('c1', [read, kv.put('x', 'a'), read, add, add, read, kv.append('y', 'c'), kv.put('x', ''), read]);
      cluster.finish(REPLY_WITHIN_MS);
    },
  },
  {
    name: 'many-clients',
    description: 'Four clients use the same keys at the same time, with five servers and no faults.',
    points: 3,
    seeds: 3,
    nodes: nodesWith(FIVE),
    run(cluster) {
      submitRandom(cluster, 3 * cluster.seed);
      cluster.finish(REPLY_WITHIN_MS);
    },
  },
  {
    name: 'message-cost',
    description: 'With three servers, an operation takes at most 40 messages, and an idle second at most 300.',
    points: 4,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [operations, idleSeconds] = [40, 3];
      warmUp(cluster, THREE);
      const atStart = cluster.messages.length;
      for (let count = 0; count < operations; count += 1) perform(cluster, 'c1', kv.put('x', `${count}`));
      cluster.requireAtMost('messages per operation', (cluster.messages.length - atStart) / operations, 40);
      cluster.runFor(ELECTION_MS);
      const whenIdle = cluster.messages.length;
      cluster.runFor(1_000 * idleSeconds);
      cluster.requireAtMost('messages per idle second', (cluster.messages.length - whenIdle) / idleSeconds, 300);
    },
  },
  {
    name: 'any-majority',
    description: 'Each pair of five servers is cut off in turn. The other three must go on.',
    points: 4,
    nodes: nodesWith(FIVE),
    run(cluster) {
      const pairs = FIVE.flatMap((first, index) => FIVE.slice(index + 1).map((second) => [first, second]));
      for (const pair of pairs) {
        cluster.heal();
        cluster.isolate(...pair);
        for (const client of ['c1', 'c2']) cluster.submit(client, [kv.append('x', `${client}.${pair.join('')};`)]);
        cluster.finish(REPLY_WITHIN_MS);
      }
      recover(cluster, FIVE);
    },
  },
  {
    name: 'minority',
    description: 'Two of five servers are cut off with two clients, and messages are duplicated. They must not answer.',
    points: 4,
    seeds: 2,
    nodes: nodesWith(FIVE),
    run(cluster) {
      // The first seed leaves the leader in the minority, and the second in the majority.
      const leader = warmUp(cluster, FIVE);
      const minority = rotated(FIVE, FIVE.indexOf(leader) + cluster.seed - 1).slice(0, 2);
      cluster.isolate(...minority, 'c1', 'c2');
      cluster.setNetwork({ duplication: 0.8 });
      cluster.begin('c1', kv.append('x', 'minority;'));
      cluster.begin('c2', kv.get('x'));
      requireNoReply(cluster, ['c1', 'c2'], minority);
      cluster.setNetwork({});
      perform(cluster, 'c3', kv.append('x', 'majority;'));
      requireNoReply(cluster, ['c1', 'c2'], minority);
      recover(cluster, FIVE);
    },
  },
  {
    name: 'isolated-server',
    description:
      'Each of three servers is cut off in turn, with a client that reads while the others write. Old answers reach it.',
    points: 4,
    nodes: nodesWith(THREE),
    ...inTurn([isolateEachServer, acknowledgeLate]),
  },
];
