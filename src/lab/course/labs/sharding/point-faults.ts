/**
 * The faults at the fault points of lab 4. While a fault lasts, clients with the new and the old configuration read and
 * write. The shards then move once more, because a copy, a lock or a version that is left behind shows only then.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { deliver, reboot, runWhileBusy, sampleMessages, without } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import type { FaultPoint, PointFault } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import {
  appendToAll,
  ELECTION_MS,
  OPERATOR,
  RETRIES_MS,
  ROUND_TRIP_MS,
  readAll,
  recoveryDeadline,
  type Shards,
} from './scenario.ts';
import { transactionalKey } from './service.ts';

/** What a scenario has set in motion. */
export interface Activity {
  /** The servers of each group, and of the controller, which comes first. */
  readonly groups: readonly (readonly NodeId[])[];
  /** The shards that migrate or are in a transaction. */
  readonly shards: Shards;
  /** Number of changes so far, none of which need have settled. */
  readonly changes: number;
  /** The changes that follow the fault. */
  readonly nextMoves: readonly Body[];
}

interface Moment extends Activity {
  readonly cluster: Cluster;
  readonly point: FaultPoint;
  readonly servers: readonly NodeId[];
  readonly sender: NodeId;
  readonly receiver: NodeId;
}

interface Fault {
  readonly description: string;
  readonly weight: number;
  readonly inject: (moment: Moment) => void;
  /** Whether the next moves start while the fault lasts. Default: they start after it. */
  readonly overlapsMoves?: true;
}

export const FAULTS_OF_SINGLE_SERVERS: readonly PointFault<Activity>[] = pointFaults([
  {
    description: 'the receiver crashes, and restarts when its messages have arrived',
    weight: 1,
    inject({ cluster, receiver }) {
      cluster.crash(receiver);
      cluster.runFor(ROUND_TRIP_MS);
      cluster.restart(receiver);
    },
  },
  {
    description: 'the sender and the receiver restart, and the receiver is cut off from the other servers',
    weight: 1,
    inject({ cluster, servers, sender, receiver }) {
      cluster.partition([receiver], without(servers, receiver));
      reboot(cluster, sender, receiver);
    },
  },
  {
    description: 'the receiver is cut off from the other servers',
    weight: 2,
    inject(moment) {
      const { cluster, point, servers, receiver } = moment;
      cluster.partition([receiver], without(servers, receiver));
      replayToServers(moment, point.random.pick([point.beforeEvent, point.beforePoint]));
    },
  },
  {
    description: 'neither the other servers nor a client hear the receiver, while the shards move on',
    weight: 1.5,
    inject: ({ cluster, servers, receiver }) => cluster.cut(oneWay({ from: [receiver], to: [...servers, 'c3'] })),
    overlapsMoves: true,
  },
  {
    description: 'the link to the sender is cut, while the shards move on',
    weight: 1.5,
    inject(moment) {
      moment.cluster.cut([[moment.receiver, moment.sender]]);
      replayToServers(moment, moment.point.beforePoint);
    },
    overlapsMoves: true,
  },
]);

export const FAULTS_OF_REPLICATED_GROUPS: readonly PointFault<Activity>[] = pointFaults([
  {
    description: 'the receiver is cut off from its own group, and crashes when its other messages have arrived',
    weight: 5,
    inject({ cluster, groups, receiver }) {
      const group = groups.find((servers) => servers.includes(receiver)) ?? [];
      cluster.partition([receiver], without(group, receiver));
      cluster.runFor(RETRIES_MS / 2);
      cluster.crash(receiver);
      cluster.runFor(ELECTION_MS / 2);
    },
  },
  {
    description: 'all servers restart',
    weight: 1,
    inject: ({ cluster, servers }) => reboot(cluster, ...servers),
  },
]);

function pointFaults(faults: readonly Fault[]): PointFault<Activity>[] {
  return faults.map((fault) => ({
    description: fault.description,
    weight: fault.weight,
    run(cluster, point, activity) {
      const { from: sender, to: receiver } = point.message;
      runFault({ ...activity, cluster, point, servers: activity.groups.flat(), sender, receiver }, fault);
    },
  }));
}

/** Replays a sample of those of the messages that went from one group to another, or to or from the controller. */
function replayToServers({ cluster, groups, servers }: Moment, messages: readonly ObservedMessage[]): void {
  const isWithinGroup = (from: NodeId, to: NodeId): boolean =>
    groups.some((group) => group.includes(from) && group.includes(to));
  deliver(cluster, sampleMessages(messages.filter(({ from, to }) => servers.includes(to) && !isWithinGroup(from, to))));
}

function runFault(moment: Moment, { inject, overlapsMoves }: Fault): void {
  const { cluster, point, servers, shards, changes, nextMoves } = moment;
  const deadline = recoveryDeadline(changes + nextMoves.length);
  const moveOn = (): void => {
    if (nextMoves.length === 0) return;
    cluster.submit(OPERATOR, nextMoves);
    cluster.runFor(RETRIES_MS);
    cluster.submit('c2', [kv.append(transactionalKey(shards[0]), 'moved;')]);
    runWhileBusy(cluster, ['c2'], RETRIES_MS / 2);
  };

  inject(moment);
  // This transaction may commit between two steps of an interrupted one. It may also wait, which would delay the moves.
  if (!overlapsMoves) cluster.submit(OPERATOR, [appendToAll(shards.slice(1), 'others;')]);
  // The client of an interrupted transaction goes on as soon as it has its reply.
  cluster.submit('c3', [kv.append(transactionalKey(point.random.pick(shards)), 'next;')]);
  useBothSides(moment);
  replayToServers(moment, point.beforePoint);
  if (overlapsMoves) moveOn();
  cluster.heal();
  cluster.restart(...servers);
  cluster.finish(deadline);
  if (!overlapsMoves) moveOn();
  cluster.submit('c2', [appendToAll(shards, 'last;')]);
  cluster.finish(deadline);
}

/** c2 writes wherever the first shard is now. c1 does not hear of changes, and then reads and writes where it was. */
function useBothSides({ cluster, point, groups: [controllers = []], shards: [first, ...others] }: Moment): void {
  const key = transactionalKey(first);
  cluster.partition(['c1'], controllers);
  cluster.submit('c2', [kv.append(key, 'new;'), ...others.map((shard) => kv.get(transactionalKey(shard)))]);
  runWhileBusy(cluster, ['c2'], RETRIES_MS);
  cluster.submit('c1', [point.random.pick([kv.get(key), readAll([first])]), kv.append(key, 'old;')]);
  runWhileBusy(cluster, ['c1'], 2 * ROUND_TRIP_MS);
}
