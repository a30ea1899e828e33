/**
 * Runs in which one server of the controller or of a group is cut off from the other two, which go on. It then gets
 * every kind of request, and must answer none from its outdated state. Replies are required only after the cut.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { busiestOf, deliver, replay, runWhileBusy, sentBy, without } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { Body, LabTest } from '../../lab.ts';
import { admin } from './configuration.ts';
import {
  ALL_CLIENTS,
  appendToAll,
  CONTROLLER,
  ELECTION_MS,
  OPERATOR,
  PAIR,
  RETRIES_MS,
  ROUND_TRIP_MS,
  readAll,
  recoveryDeadline,
  runUntilSent,
  serversOf,
} from './scenario.ts';
import { transactionalKey } from './service.ts';

/** Enough for a pre-vote, a vote and the new leader's first entry. */
const ELECTION_MESSAGES = 6;

/** The requests for the controller or for a group. */
interface Workload {
  readonly group: string;
  /** The highest number of changes in a run. */
  readonly changes: number;
  readonly read: Body;
  /** The writes that finish just before the cut, that it interrupts, and that the majority executes during it. */
  readonly writes: { readonly before: Body; readonly interrupted: Body; readonly during: Body };
  /** At most one request for each client. A write comes last, because a read might wait behind it. */
  readonly toCutOffServer: readonly Body[];
}

const OF_CONTROLLER: Workload = {
  group: CONTROLLER,
  changes: 5,
  read: admin.query(),
  writes: { before: admin.move(0, 'g1'), interrupted: admin.move(0, 'g2'), during: admin.leave('g2') },
  // An outdated server would refuse the join, which is a stale read too.
  toCutOffServer: [admin.query(), admin.join('g2'), admin.query(), admin.move(5, 'g1')],
};

function ofGroup(group: string, shard: number, reader: 'get' | 'transaction'): Workload {
  const key = transactionalKey(shard);
  const [read, otherRead] = reader === 'get' ? [kv.get(key), readAll([shard])] : [readAll([shard]), kv.get(key)];
  return {
    group,
    changes: 0,
    read,
    writes: {
      before: kv.append(key, 'before;'),
      interrupted: appendToAll(PAIR, 'interrupted;'),
      during: kv.append(key, 'during;'),
    },
    toCutOffServer: [read, otherRead, readAll(PAIR), kv.put(key, 'cut off;')],
  };
}

/**
 * Which server is cut off. A busy leader has a write that it has not replicated. A reading leader has a read whose
 * acknowledgements arrive only after later reads, about which they prove nothing.
 */
type Target = 'idleLeader' | 'busyLeader' | 'readingLeader' | 'follower';

/** Both groups have runs, because only one of them coordinates the transactions. */
export const CUT_OFF_REPLICAS: readonly LabTest['run'][] = [
  cutOff('idleLeader', OF_CONTROLLER),
  cutOff('idleLeader', ofGroup('g1', 0, 'get')),
  cutOff('idleLeader', ofGroup('g2', 5, 'transaction')),
  cutOff('busyLeader', OF_CONTROLLER),
  cutOff('busyLeader', ofGroup('g1', 0, 'transaction')),
  cutOff('follower', OF_CONTROLLER),
  cutOff('follower', ofGroup('g2', 5, 'get')),
  cutOff('idleLeader', { ...OF_CONTROLLER, toCutOffServer: [admin.join('g2'), admin.move(5, 'g2')] }),
  cutOff('readingLeader', OF_CONTROLLER),
  cutOff('readingLeader', ofGroup('g1', 0, 'get')),
];

function cutOff(target: Target, { group, changes, read, writes, toCutOffServer }: Workload): LabTest['run'] {
  return (cluster) => {
    const deadline = recoveryDeadline(changes);
    const servers = serversOf(group, 3);
    for (const client of ALL_CLIENTS) cluster.perform(client, read, deadline);
    cluster.perform(OPERATOR, writes.before, deadline);
    // A follower may answer only when it has applied its whole log.
    if (target === 'follower') cluster.runFor(RETRIES_MS);
    const leader = busiestOf(cluster, servers);
    const server = target === 'follower' ? cluster.random.pick(without(servers, leader)) : leader;
    const majority = without(servers, server);

    if (target === 'readingLeader') readWithoutAcknowledgements(cluster, read, server, majority);
    // Without its timers, a leader neither steps down nor sees a lease expire.
    cluster.holdTimers(server);
    const cutAtMs = cluster.nowMs;
    cluster.partition([server, 'c1', 'c2'], majority);
    cluster.partition([server], ['c3', OPERATOR]);
    if (target === 'busyLeader') cluster.submit('c2', [writes.interrupted]);
    readDuringElection(cluster, 'c3', read, majority);
    cluster.submit(OPERATOR, [writes.during]);
    runWhileBusy(cluster, ['c3', OPERATOR], 3 * ELECTION_MS);

    cluster.heal();
    cluster.isolate(...majority);
    for (const [index, client] of ALL_CLIENTS.entries()) {
      cluster.submit(client, toCutOffServer.slice(index, index + 1));
      cluster.runFor(2 * ROUND_TRIP_MS);
    }
    cluster.runFor(RETRIES_MS);
    // Old acknowledgements must not convince it that it still leads.
    replay(cluster, (message) => message.atMs < cutAtMs && sentBy(majority, [server])(message));
    cluster.releaseTimers(server);
    cluster.runFor(ELECTION_MS);

    cluster.heal();
    for (const client of ALL_CLIENTS) cluster.submit(client, [read]);
    cluster.finish(deadline);
    cluster.perform('c1', appendToAll(PAIR, 'last;'), deadline);
  };
}

function readWithoutAcknowledgements(cluster: Cluster, read: Body, leader: NodeId, followers: readonly NodeId[]): void {
  cluster.cut(oneWay({ from: followers, to: [leader] }));
  cluster.submit('c2', [read]);
  cluster.runFor(2 * ROUND_TRIP_MS);
}

/** A new leader may not know yet that the latest write is committed. A copy of the read follows each of its first steps. */
function readDuringElection(cluster: Cluster, client: NodeId, read: Body, majority: readonly NodeId[]): void {
  cluster.submit(client, [read]);
  for (let count = 0; count < ELECTION_MESSAGES && cluster.isBusy(client); count += 1) {
    runUntilSent(cluster, 1, sentBy(majority, majority));
    const latest = majority.flatMap((server) => cluster.messages.findLast(sentBy([client], [server])) ?? []);
    deliver(cluster, latest);
  }
}
