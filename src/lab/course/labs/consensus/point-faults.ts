/**
 * The faults at the fault points of lab 3. After each, two bare majorities take turns, and clients read and write on both
 * sides. The majorities share one server, the pivot, so whatever it has lost or got wrong reaches a client.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { deliver, reboot, runWhileBusy, sampleMessages, without } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import type { FaultPoint, PointFault } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import { writeUntilCheckpoint } from './handover.ts';
import { CLIENTS, ELECTION_MS, HEARTBEAT_MS, KEYS, REPLY_WITHIN_MS, ROUND_TRIP_MS } from './steps.ts';

type Servers = readonly NodeId[];
/** A server's part in the message at the point. */
type Part = 'sender' | 'receiver' | 'other';

interface Moment {
  readonly cluster: Cluster;
  readonly servers: Servers;
  readonly point: FaultPoint;
  readonly sender: NodeId;
  readonly receiver: NodeId;
}

interface Fault {
  readonly description: string;
  readonly weight: number;
  readonly inject: (moment: Moment) => void;
  /** The server that the first majority lacks. */
  readonly leaving: Part;
  /** Default: any other server. */
  readonly pivot?: Part;
}

export const POINT_FAULTS: readonly PointFault<Servers>[] = pointFaults([
  {
    description: 'the receiver restarts, and the sender is cut off when it has the response',
    weight: 3,
    inject: restartReceiver,
    leaving: 'sender',
    pivot: 'receiver',
  },
  {
    description: 'the receiver restarts, and a third server is cut off',
    weight: 1,
    inject: restartReceiver,
    leaving: 'other',
    pivot: 'receiver',
  },
  {
    description: 'all servers restart, and the sender is cut off',
    weight: 1,
    inject: ({ cluster, servers }) => reboot(cluster, ...servers),
    leaving: 'sender',
  },
  { description: 'the receiver is cut off', weight: 2, inject() {}, leaving: 'receiver' },
  {
    description: 'the receiver is cut off, and all servers get old messages',
    weight: 2,
    inject({ cluster, servers, point, receiver }) {
      cluster.partition([receiver], without(servers, receiver));
      replayTo(cluster, servers, point.beforePoint);
    },
    leaving: 'receiver',
  },
  { description: 'the sender is cut off', weight: 1, inject() {}, leaving: 'sender', pivot: 'receiver' },
  {
    description: 'the receiver gets old messages, and the sender is cut off when it has the responses',
    weight: 2,
    inject({ cluster, point, sender, receiver }) {
      cluster.cut([[sender, receiver]]);
      replayTo(cluster, [receiver], point.random.pick([point.beforeEvent, point.beforePoint]));
      cluster.runFor(ROUND_TRIP_MS);
    },
    leaving: 'sender',
    pivot: 'receiver',
  },
  {
    description: 'nobody hears the receiver while a client writes, and later the sender is cut off',
    weight: 1,
    inject({ cluster, servers, receiver }) {
      cluster.cut(oneWay({ from: [receiver], to: servers }));
      writeForAMoment(cluster);
    },
    leaving: 'sender',
  },
  {
    description: 'the receiver hears no server while a client writes, and later it is cut off',
    weight: 1,
    inject({ cluster, servers, point, receiver }) {
      cluster.cut(oneWay({ from: servers, to: [receiver] }));
      writeForAMoment(cluster);
      replayTo(cluster, [receiver], point.beforePoint);
    },
    leaving: 'receiver',
  },
]);

/** Faults that last until a server has truncated its log. They take many writes, so they have few runs. */
export const LASTING_FAULTS: readonly PointFault<Servers>[] = pointFaults([
  {
    description: 'nobody hears the receiver until it has taken a snapshot, and a third server is cut off',
    weight: 1,
    inject({ cluster, servers, receiver }) {
      cluster.cut(oneWay({ from: [receiver], to: servers }));
      writeUntilCheckpoint(cluster, receiver, ['c2', 'c4']);
    },
    leaving: 'other',
    pivot: 'receiver',
  },
]);

function pointFaults(faults: readonly Fault[]): PointFault<Servers>[] {
  return faults.map((fault) => ({
    description: fault.description,
    weight: fault.weight,
    run: (cluster, point, servers) =>
      runFault({ cluster, servers, point, sender: point.message.from, receiver: point.message.to }, fault),
  }));
}

function restartReceiver({ cluster, receiver }: Moment): void {
  // While the receiver is down, its response arrives, and nothing can repair it.
  cluster.crash(receiver);
  cluster.runFor(ROUND_TRIP_MS);
}

function writeForAMoment(cluster: Cluster): void {
  cluster.submit('c4', [kv.append('x', 'during;')]);
  cluster.runFor(HEARTBEAT_MS);
}

function replayTo(cluster: Cluster, receivers: Servers, messages: readonly ObservedMessage[]): void {
  deliver(cluster, sampleMessages(messages.filter(({ to }) => receivers.includes(to))));
}

function runFault(moment: Moment, fault: Fault): void {
  const { cluster, servers, point, sender, receiver } = moment;
  const { random } = point;
  const parts = { sender, receiver, other: random.pick(without(servers, sender, receiver)) };
  const leaving = parts[fault.leaving];
  const pivot = fault.pivot === undefined ? random.pick(without(servers, leaving)) : parts[fault.pivot];
  const secondMinority = [leaving, ...random.shuffle(without(servers, leaving, pivot))];
  const firstMinority = secondMinority.splice(0, Math.floor(servers.length / 2));

  // Some mistakes need a write that starts with the fault, and others need a leader without requests.
  if (random.fork('put').chance(1 / 3)) cluster.submit('c3', [kv.put('y', 'early;')]);
  fault.inject(moment);
  split(moment, firstMinority, ['c1', 'c3']);
  if (random.chance(0.25)) reboot(cluster, pivot);
  split(moment, secondMinority, ['c2', 'c4']);
  cluster.heal();
  cluster.releaseTimers(...servers);
  cluster.submit('c2', KEYS.map(kv.get));
  for (const client of without(CLIENTS, 'c2')) cluster.submit(client, [kv.append('x', `${client}.last;`)]);
  cluster.finish(REPLY_WITHIN_MS);
}

/** Ends all faults, and cuts off a minority with two clients. They read and write after the majority has written. */
function split({ cluster, servers, point }: Moment, minority: Servers, stranded: readonly [NodeId, NodeId]): void {
  const majority = without(servers, ...minority);
  const clients = without(CLIENTS, ...stranded);
  const earlier = [...cluster.messages];
  cluster.heal();
  cluster.partition(minority, majority);
  cluster.restart(...servers);
  // A reply that is in flight is a promise that the majority must keep.
  cluster.runFor(ROUND_TRIP_MS);
  cluster.isolate(...minority, ...stranded);

  // A stranded leader does not step down, and a random member of the majority is the first to campaign.
  const candidate = point.random.pick(majority);
  cluster.releaseTimers(candidate);
  cluster.holdTimers(...without(servers, candidate));
  const [writer = 'c2', reader = 'c4'] = clients;
  cluster.submit(reader, [kv.get('y')]);
  cluster.submit(writer, [kv.get('x'), kv.append('x', `${writer}.majority;`)]);
  runWhileBusy(cluster, clients, ELECTION_MS / 2);
  cluster.releaseTimers(...majority);
  cluster.finish(REPLY_WITHIN_MS, clients);

  cluster.submit(stranded[0], [kv.get('x')]);
  cluster.submit(stranded[1], [kv.append('x', `${stranded[1]}.minority;`)]);
  cluster.runFor(HEARTBEAT_MS);
  const isAnswer = ({ from }: ObservedMessage): boolean => majority.includes(from);
  replayTo(cluster, minority, earlier.filter(isAnswer));
  cluster.runFor(ROUND_TRIP_MS);
}
