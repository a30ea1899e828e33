/**
 * The faults at the fault points of lab 4. While a fault lasts, clients with the new and the old configuration read and
 * write. Afterwards the shards move once more, because a copy, a lock or a version that is left behind shows only then.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { deliver, reboot, replay, runWhileBusy, sampleMessages } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import type { FaultPoint, PointFault } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import { admin } from './configuration.ts';
import { appendToAll, CLIENTS, OPERATOR, readAll, recoveryDeadline } from './scenario.ts';
import { transactionalKey } from './service.ts';

/** What a scenario has set in motion. */
export interface Activity {
  /** The servers of each group, and of the controller, which comes first. */
  readonly groups: readonly (readonly NodeId[])[];
  /** Two shards that migrate or are in a transaction. */
  readonly shards: readonly [number, number];
  /** Number of changes so far, none of which need have settled. */
  readonly changes: number;
  /** A member that did not own the first shard after the last change. */
  readonly nextOwner: string;
}

interface Moment {
  readonly cluster: Cluster;
  readonly point: FaultPoint;
  readonly sender: NodeId;
  readonly receiver: NodeId;
  readonly servers: readonly NodeId[];
  /** The servers that share a log with this one, including itself. */
  readonly groupOf: (server: NodeId) => readonly NodeId[];
}

interface Fault {
  readonly description: string;
  readonly weight: number;
  readonly inject: (moment: Moment) => void;
}

/** Enough for a message and its answer on a network without faults. */
const ROUND_TRIP_MS = 10;
/** Enough for a client to learn a configuration and retry, with the usual timers. */
const RETRIES_MS = 400;

const FAULTS: readonly Fault[] = [
  {
    description: 'the receiver crashes, and restarts when its messages have arrived',
    weight: 2,
    inject({ cluster, receiver }) {
      cluster.crash(receiver);
      cluster.runFor(ROUND_TRIP_MS);
      cluster.restart(receiver);
    },
  },
  {
    description: 'the receiver restarts, cut off from the other servers',
    weight: 2,
    inject(moment) {
      cutFromServers(moment);
      reboot(moment.cluster, moment.receiver);
    },
  },
  {
    description: "the sender's and the receiver's groups restart, and get old messages",
    weight: 2,
    inject({ cluster, point, sender, receiver, groupOf }) {
      reboot(cluster, ...new Set([...groupOf(sender), ...groupOf(receiver)]));
      replayToServers(cluster, point.beforePoint);
    },
  },
  {
    description: 'the receiver is cut off from the other servers, which all get old messages',
    weight: 3,
    inject(moment) {
      const { cluster, point } = moment;
      cutFromServers(moment);
      replayToServers(cluster, point.random.pick([point.beforeEvent, point.beforePoint]));
    },
  },
  {
    description: "nobody hears the receiver's group",
    weight: 2,
    inject({ cluster, servers, receiver, groupOf }) {
      const others = servers.filter((server) => !groupOf(receiver).includes(server));
      cluster.cut(oneWay({ from: groupOf(receiver), to: [...others, 'c3'] }));
    },
  },
  {
    description: "the receiver's group hears no other server, and gets old messages",
    weight: 2,
    inject({ cluster, point, servers, receiver, groupOf }) {
      const others = servers.filter((server) => !groupOf(receiver).includes(server));
      cluster.cut(oneWay({ from: others, to: groupOf(receiver) }));
      replayToServers(cluster, point.beforePoint);
    },
  },
  {
    description: 'the sender crashes, and the other servers get old messages',
    weight: 1,
    inject({ cluster, point, sender }) {
      cluster.crash(sender);
      replayToServers(cluster, point.beforePoint);
    },
  },
];

export const POINT_FAULTS: readonly PointFault<Activity>[] = FAULTS.map((fault) => ({
  description: fault.description,
  weight: fault.weight,
  run: (cluster, point, activity) => runFault(cluster, point, activity, fault),
}));

function cutFromServers({ cluster, servers, receiver }: Moment): void {
  cluster.partition(
    [receiver],
    servers.filter((server) => server !== receiver),
  );
}

function replayToServers(cluster: Cluster, messages: readonly ObservedMessage[]): void {
  deliver(cluster, sampleMessages(messages.filter(({ to }) => to !== OPERATOR && !CLIENTS.includes(to))));
}

function runFault(cluster: Cluster, point: FaultPoint, activity: Activity, { inject }: Fault): void {
  const { groups, shards, changes, nextOwner } = activity;
  const { from: sender, to: receiver } = point.message;
  const servers = groups.flat();
  const groupOf = (server: NodeId): readonly NodeId[] => groups.find((group) => group.includes(server)) ?? [server];
  const moveOn = (): void => cluster.submit(OPERATOR, [admin.move(shards[0], nextOwner)]);
  const movesDuringFault = point.random.chance(0.3);
  const deadline = recoveryDeadline(changes + 1);

  inject({ cluster, point, sender, receiver, servers, groupOf });
  if (movesDuringFault) moveOn();
  useBothSides(cluster, point, activity);
  cluster.heal();
  cluster.restart(...servers);
  cluster.finish(deadline);

  cluster.submit('c2', [appendToAll(shards, 'healed;')]);
  cluster.finish(deadline);
  if (!movesDuringFault) moveOn();
  cluster.runFor(RETRIES_MS);
  cluster.submit('c2', [appendToAll(shards, 'moved;')]);
  cluster.finish(deadline);
  replay(cluster, ({ from, to }) => servers.includes(to) && from !== to && !groupOf(to).includes(from));
  for (const client of ['c1', 'c2']) cluster.submit(client, [readAll(shards)]);
  cluster.finish(deadline);
}

/** c2 writes wherever the shards are now. c1 does not hear of changes, and then reads and writes where they were. */
function useBothSides(cluster: Cluster, point: FaultPoint, { groups: [controllers = []], shards }: Activity): void {
  const [first = '', second = ''] = point.random.shuffle(shards.map(transactionalKey));
  cluster.partition(['c1'], controllers);
  cluster.submit('c2', [kv.append(first, 'new;'), kv.get(second), kv.append(second, 'new;')]);
  runWhileBusy(cluster, ['c2'], RETRIES_MS);
  const key = cluster.isBusy('c2') ? point.random.pick([first, second]) : transactionalKey(shards[0]);
  cluster.submit('c1', [kv.get(key), kv.append(key, 'old;'), readAll(shards)]);
  runWhileBusy(cluster, ['c1'], RETRIES_MS / 2);
  if (point.random.chance(0.5)) replayToServers(cluster, point.beforePoint);
  cluster.runFor(ROUND_TRIP_MS);
}
