/** Lab 1: exactly-once RPC between clients and one server. The handout is course/rpc/README.md. */
import type { Cluster, NetworkConditions } from '../cluster.ts';
import { checkKeyValueReply, KEY_VALUE_VARIATION, keyValueModel, kv, randomRequests } from '../key-value.ts';
import type { Body, Lab, LabTest } from '../lab.ts';
import { KEY_VALUE_LOAD } from '../real-run/key-value-load.ts';
import { courseMaterials } from '../workspace.ts';
import { inTurn } from './cases.ts';

const SERVER = 'server';
const ONE_CLIENT = ['c1'];
const TWO_CLIENTS = ['c1', 'c2'];
const FOUR_CLIENTS = ['c1', 'c2', 'c3', 'c4'];
const KEYS = ['x', 'y'];

/** The handout's deadline for a reply on a network without faults. */
const REPLY_WITHIN_MS = 2_000;
/** Some messages overtake several later requests. */
const REORDERING = { minMs: 1, meanMs: 60, maxMs: 600 };

function nodesWith(clients: readonly string[]): LabTest['nodes'] {
  const client = { role: 'client', server: SERVER };
  return { [SERVER]: { role: 'server' }, ...Object.fromEntries(clients.map((name) => [name, client])) };
}

function submitRandom(cluster: Cluster, clients: readonly string[], count: number): void {
  for (const client of clients) cluster.submit(client, randomRequests(cluster, client, count, KEYS));
}

/** Lets the clients work on a faulty network, then requires progress on a reliable one, and reads back every key. */
function underFaults(conditions: NetworkConditions): LabTest['run'] {
  return (cluster) => {
    const clients = FOUR_CLIENTS.slice(0, 1 + Math.floor(cluster.seed / 4));
    cluster.setNetwork(conditions);
    submitRandom(cluster, clients, 2 + 2 * cluster.seed);
    cluster.runUntil(() => !clients.some((client) => cluster.isBusy(client)), 1_000 * cluster.seed);
    cluster.setNetwork({});
    cluster.finish(REPLY_WITHIN_MS);
    cluster.runFor(REORDERING.maxMs); // the last duplicates arrive
    for (const key of KEYS) cluster.perform('c1', kv.get(key), REPLY_WITHIN_MS);
  };
}

/** Cuts off c1 while its request is half done. c2 goes on meanwhile, and both do afterwards. */
function longOutage(request: Body, lost: 'request' | 'reply'): LabTest['run'] {
  return (cluster) => {
    cluster.perform('c1', kv.put('x', 'a'), REPLY_WITHIN_MS);
    cluster.perform('c2', kv.append('x', 'before;'), REPLY_WITHIN_MS);
    cluster.cut([lost === 'reply' ? [SERVER, 'c1'] : ['c1', SERVER]]);
    cluster.begin('c1', request);
    cluster.runFor(1_000);
    cluster.isolate('c1');
    cluster.perform('c2', kv.append('x', 'c'), REPLY_WITHIN_MS);
    const before = cluster.messages.length;
    cluster.runFor(60_000);
    cluster.requireAtMost('messages per second', (cluster.messages.length - before) / 60, 50);
    cluster.perform('c2', kv.append('x', 'd'), REPLY_WITHIN_MS);
    cluster.heal();
    for (const client of TWO_CLIENTS) cluster.submit(client, [kv.get('x'), kv.append('x', `${client};`)]);
    cluster.finish(REPLY_WITHIN_MS);
  };
}

/** The messages on one link are lost for a second, during an append. */
function loseOnce(from: string, to: string): LabTest['run'] {
  return (cluster) => {
    cluster.cut([[from, to]]);
    cluster.begin('c1', kv.append('x', 'a'));
    cluster.runFor(1_000);
    cluster.heal();
    cluster.perform('c1', kv.get('x'), REPLY_WITHIN_MS);
  };
}

const firstSteps: NonNullable<Lab['firstSteps']> = [
  {
    name: 'first-reply',
    description: 'One client gets a key that was never written.',
    nodes: nodesWith(ONE_CLIENT),
    run: (cluster) => void cluster.perform('c1', kv.get('x'), REPLY_WITHIN_MS),
  },
  {
    name: 'put-and-get',
    description: 'One client puts a value, and another gets it.',
    nodes: nodesWith(TWO_CLIENTS),
    run(cluster) {
      cluster.perform('c1', kv.put('x', 'a'), REPLY_WITHIN_MS);
      cluster.perform('c2', kv.get('x'), REPLY_WITHIN_MS);
    },
  },
  {
    name: 'lost-request',
    description: 'For a second, nothing reaches the server. The client must try again.',
    nodes: nodesWith(ONE_CLIENT),
    run: loseOnce('c1', SERVER),
  },
  {
    name: 'lost-reply',
    description: 'For a second, nothing reaches the client. The server must execute its append only once.',
    nodes: nodesWith(ONE_CLIENT),
    run: loseOnce(SERVER, 'c1'),
  },
];

const tests: readonly LabTest[] = [
  {
    name: 'one-client',
    description: 'One client gets, puts and appends on a reliable network.',
    points: 10,
    nodes: nodesWith(ONE_CLIENT),
    run(cluster) {
      const [read, add] = [kv.get('x'), kv.append('x', 'b')];
      cluster.submit('c1', [read, kv.put('x', 'a'), read, add, add, read, kv.append('y', 'c'), kv.put('x', ''), read]);
      cluster.finish(REPLY_WITHIN_MS);
    },
  },
  {
    name: 'many-clients',
    description: 'Four clients use the same keys at the same time, on a reliable network.',
    points: 5,
    seeds: 5,
    nodes: nodesWith(FOUR_CLIENTS),
    run(cluster) {
      submitRandom(cluster, FOUR_CLIENTS, 5 * cluster.seed);
      cluster.finish(REPLY_WITHIN_MS);
    },
  },
  {
    name: 'message-cost',
    description: 'On a reliable network an operation takes at most 4 messages, and idle nodes fall silent.',
    points: 5,
    nodes: nodesWith(TWO_CLIENTS),
    run(cluster) {
      submitRandom(cluster, TWO_CLIENTS, 100);
      cluster.finish(REPLY_WITHIN_MS);
      cluster.runFor(REPLY_WITHIN_MS);
      const sent = cluster.messages.length;
      cluster.requireAtMost('messages per operation', sent / cluster.completed, 4);
      cluster.runFor(10_000);
      cluster.requireAtMost('messages while idle', cluster.messages.length - sent, 0);
    },
  },
  {
    name: 'lost-messages',
    description: 'The network loses 30% of the messages.',
    points: 10,
    seeds: 15,
    nodes: nodesWith(FOUR_CLIENTS),
    run: underFaults({ loss: 0.3 }),
  },
  {
    name: 'long-outage',
    description: 'A client is cut off for a minute. It sends at most 50 messages a second, and then recovers in time.',
    points: 5,
    nodes: nodesWith(TWO_CLIENTS),
    ...inTurn([
      longOutage(kv.append('x', 'b'), 'reply'),
      longOutage(kv.put('x', 'b'), 'reply'),
      longOutage(kv.get('x'), 'reply'),
      longOutage(kv.put('x', 'b'), 'request'),
      longOutage(kv.get('x'), 'request'),
    ]),
  },
  {
    name: 'duplicates',
    description: 'The network duplicates messages, and delays some of them past later requests.',
    points: 10,
    seeds: 15,
    nodes: nodesWith(FOUR_CLIENTS),
    run: underFaults({ duplication: 0.4, latency: REORDERING }),
  },
  {
    name: 'corruption',
    description: 'The network changes one field in 25% of the messages.',
    points: 10,
    seeds: 15,
    nodes: nodesWith(FOUR_CLIENTS),
    run: underFaults({ corruption: 0.25 }),
  },
  {
    name: 'all-faults',
    description: 'The network loses, duplicates, reorders and corrupts messages.',
    points: 10,
    seeds: 30,
    nodes: nodesWith(FOUR_CLIENTS),
    run: underFaults({ loss: 0.15, duplication: 0.25, corruption: 0.1, latency: REORDERING }),
  },
  {
    name: 'bounded-state',
    description: 'After 2,000 operations by four clients on two short values, no node keeps more than 3,000 bytes.',
    points: 10,
    nodes: nodesWith(FOUR_CLIENTS),
    run(cluster) {
      const bytes = (node: string): number => cluster.stateBytes(node) + cluster.diskBytes(node);
      for (let round = 0; round < 5; round += 1) {
        cluster.setNetwork({ loss: 0.05, duplication: 0.05 });
        submitRandom(cluster, FOUR_CLIENTS, 100);
        cluster.runUntil(() => !FOUR_CLIENTS.some((client) => cluster.isBusy(client)), 5_000);
        cluster.setNetwork({});
        for (const client of FOUR_CLIENTS)
          cluster.submit(
            client,
            KEYS.map((key) => kv.put(key, client)),
          );
        cluster.finish(REPLY_WITHIN_MS);
        cluster.runFor(REPLY_WITHIN_MS);
        cluster.requireAtMost('bytes at the server', bytes(SERVER), 3_000);
        cluster.requireAtMost('bytes at a client', Math.max(...FOUR_CLIENTS.map(bytes)), 3_000);
      }
    },
  },
  {
    name: 'search-one-client',
    description: 'Model checks four requests of one client, with up to 2 duplicates and 2 timeouts.',
    points: 5,
    nodes: nodesWith(ONE_CLIENT),
    run(cluster) {
      const requests = [kv.append('x', 'a'), kv.append('x', 'b'), kv.append('x', 'c'), kv.get('x')];
      cluster.search({ requests: { c1: requests }, timers: 2, duplicates: 2, states: 100_000 });
      cluster.submit('c1', requests);
      cluster.finish(REPLY_WITHIN_MS);
    },
  },
  {
    name: 'search-two-clients',
    description: 'Model checks two clients that write and read one key, with up to 1 duplicate and 2 timeouts.',
    points: 10,
    nodes: nodesWith(TWO_CLIENTS),
    run(cluster) {
      cluster.perform('c1', kv.put('x', 'a'), REPLY_WITHIN_MS);
      const requests = { c1: [kv.append('x', 'b'), kv.get('x')], c2: [kv.put('x', 'c'), kv.append('x', 'd')] };
      cluster.search({ requests, timers: 2, duplicates: 1, states: 50_000, walks: 300 });
    },
  },
  {
    name: 'search-corruption',
    description: 'Model checks three requests, with every possible change to one field of one message.',
    points: 5,
    nodes: nodesWith(ONE_CLIENT),
    run(cluster) {
      cluster.perform('c1', kv.put('x', 'a'), REPLY_WITHIN_MS);
      const requests = { c1: [kv.append('x', 'b'), kv.append('x', 'c'), kv.get('x')] };
      cluster.search({ requests, timers: 1, duplicates: 1, corruptions: 1, states: 100_000 });
    },
  },
  {
    name: 'search-old-messages',
    description: 'Model checks from a state in which messages from 300 operations ago are still in flight.',
    points: 5,
    nodes: nodesWith(TWO_CLIENTS),
    run(cluster) {
      // A message that takes an hour never arrives in the simulation. The client's retries get through.
      const anHour = { minMs: 3_600_000, meanMs: 3_600_000, maxMs: 3_600_000 };
      cluster.setNetwork({ latency: anHour });
      cluster.begin('c1', kv.append('x', 'a'));
      cluster.begin('c2', kv.put('x', 'b'));
      cluster.runFor(1);
      cluster.setNetwork({});
      cluster.finish(REPLY_WITHIN_MS);
      for (let count = 0; count < 300; count += 1) cluster.perform('c1', kv.put('x', `${count}`), REPLY_WITHIN_MS);
      cluster.runFor(60_000);
      const requests = { c1: [kv.get('x'), kv.get('x')], c2: [kv.get('x')] };
      cluster.search({ requests, timers: 1, states: 100_000 });
    },
  },
];

export const lab: Lab = {
  name: 'rpc',
  summary: 'A key-value client and server with exactly-once semantics on a faulty network',
  ...courseMaterials('rpc'),
  model: keyValueModel,
  checkReply: checkKeyValueReply,
  maySend: (from, to) => from !== to,
  variation: KEY_VALUE_VARIATION,
  realRun: { nodes: nodesWith(FOUR_CLIENTS), clients: FOUR_CLIENTS, ...KEY_VALUE_LOAD },
  tests,
  firstSteps,
};
