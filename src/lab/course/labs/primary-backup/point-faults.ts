/**
 * The faults at the fault points of lab 2. A mistake shows only when the backup takes over, so every run ends with a
 * failover, in which clients use both the old and the new primary.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { linksBetween } from '../../../../runtimes/sim/faults.ts';
import { deliver, runWhileBusy, sampleMessages, sentBy, without } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import type { FaultPoint, PointFault } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import {
  ANSWER_MS,
  CLIENTS,
  DETECTION_MS,
  KEYS,
  RETRY_MS,
  ROUND_TRIP_MS,
  SETTLING_MS,
  VIEW_SERVICE,
} from './deployment.ts';
import type { Outage } from './outage.ts';

/** The clients that stay with the old primary. */
export const READER = 'c1';
export const WRITER = 'c3';
/** The client that moves on to the new primary. */
const FOLLOWER = 'c2';

/** A run has few views, and a wrong solution may be fooled by only one of them. */
const RECENT_MESSAGES = 4;
/** The share of runs in which a put starts with the fault. Some mistakes need a primary without requests instead. */
const EARLY_WRITE_SHARE = 1 / 3;

interface Target {
  readonly primary: NodeId;
  /** Without a backup in the view, another server. */
  readonly backup: NodeId;
  readonly sender: NodeId;
  readonly receiver: NodeId;
  /** The receiver, or the sender if the receiver is the view service. */
  readonly server: NodeId;
}

interface Fault {
  readonly description: string;
  readonly weight: number;
  readonly inject: (outage: Outage, target: Target) => void;
  /** The messages that arrive again at once. Those of the current view may repair what older ones break. Default: none. */
  readonly replays?: 'beforeEvent' | 'beforePoint';
  /** The server that the clients use after it has lost its role. Default: the primary. */
  readonly stranded?: 'server';
  /** When the primary is replaced: by the fault itself, while the fault lasts, or after the system has recovered. */
  readonly failover: 'caused' | 'during' | 'afterwards';
}

const ISOLATION = {
  description: 'the primary is isolated, while clients still reach it',
  inject: (outage: Outage, { primary }: Target) => outage.isolate(primary),
  failover: 'caused',
} as const;

const FAULTS: readonly Fault[] = [
  { ...ISOLATION, weight: 4, replays: 'beforePoint' },
  { ...ISOLATION, weight: 3, replays: 'beforeEvent' },
  {
    description:
      'the receiver, or the server that has sent to the view service, is isolated, while clients still reach it',
    weight: 1,
    inject: (outage, { server }) => outage.isolate(server),
    stranded: 'server',
    failover: 'caused',
  },
  {
    description: 'the primary loses the view service',
    weight: 1,
    inject: (outage, { primary }) => outage.cutOff(primary),
    replays: 'beforeEvent',
    failover: 'caused',
  },
  {
    description: 'the primary restarts',
    weight: 1,
    inject: (outage, { primary }) => outage.reboot(primary),
    replays: 'beforePoint',
    failover: 'caused',
  },
  {
    description: 'the link back to the sender is cut, and later the primary is isolated',
    weight: 1,
    inject: (outage, { sender, receiver }) => outage.cut([[receiver, sender]]),
    replays: 'beforePoint',
    failover: 'during',
  },
  {
    description: 'the link from the primary to the backup is cut, and later the primary is isolated',
    weight: 1,
    inject: (outage, { primary, backup }) => outage.cut([[primary, backup]]),
    replays: 'beforeEvent',
    failover: 'during',
  },
  {
    description: 'the backup restarts, and the primary is isolated',
    weight: 1,
    inject(outage, { primary, backup }) {
      outage.reboot(backup);
      outage.isolate(primary);
    },
    replays: 'beforePoint',
    failover: 'caused',
  },
  {
    description: 'the backup restarts, and after the recovery the primary is isolated',
    weight: 1,
    inject: (outage, { backup }) => outage.reboot(backup),
    replays: 'beforePoint',
    failover: 'afterwards',
  },
  {
    description:
      'the primary and the backup are cut apart for a moment, and after the recovery the primary is isolated',
    weight: 1,
    inject: (outage, { primary, backup }) => outage.cut(linksBetween([primary], [backup])),
    replays: 'beforePoint',
    failover: 'afterwards',
  },
];

export const POINT_FAULTS: readonly PointFault<Outage>[] = FAULTS.map((fault) => ({
  description: fault.description,
  weight: fault.weight,
  run: (cluster, point, outage) => runFault(cluster, point, outage, fault),
}));

function runFault(cluster: Cluster, point: FaultPoint, outage: Outage, fault: Fault): void {
  const { inject, replays, stranded = 'primary', failover } = fault;
  const old = replays === undefined ? [] : point[replays];
  const target = targetOf(outage, point.message);
  inject(outage, target);
  if (point.random.chance(EARLY_WRITE_SHARE)) cluster.submit(FOLLOWER, [kv.put('y', 'early;')]);
  replayAll(cluster, old);
  if (failover === 'caused') {
    useBothPrimaries(cluster, outage, target[stranded], point.beforePoint);
  } else {
    cluster.submit(WRITER, [kv.append('x', 'during;')]);
    cluster.runFor(ROUND_TRIP_MS);
    replayAll(cluster, old);
    cluster.runFor(RETRY_MS);
    if (failover === 'afterwards') recover(cluster, outage, 'settled');
    const { primary } = targetOf(outage, point.message);
    outage.isolate(primary);
    useBothPrimaries(cluster, outage, primary, point.beforePoint);
  }
  cluster.submit(FOLLOWER, KEYS.map(kv.get));
  for (const client of [READER, WRITER]) cluster.submit(client, [kv.append('x', `${client}.last;`)]);
  recover(cluster, outage, 'answered');
  outage.deployment.checkDisks();
}

function targetOf({ deployment, servers }: Outage, { from, to }: ObservedMessage): Target {
  const view = deployment.view();
  const server = to === VIEW_SERVICE ? from : to;
  const primary = servers.find((each) => each === view.primary) ?? server;
  const others = without(servers, primary);
  const backup = others.find((other) => other === view.backup) ?? others[0] ?? primary;
  return { primary, backup, sender: from, receiver: to, server };
}

function replayAll(cluster: Cluster, messages: readonly ObservedMessage[]): void {
  deliver(cluster, sampleMessages(messages, RECENT_MESSAGES));
}

/** Takes a server through its past, oldest message first. A client's request follows each, and may meet any old role. */
function replayBetweenRetries(
  cluster: Cluster,
  messages: readonly ObservedMessage[],
  client: NodeId,
  server: NodeId,
): void {
  const request = cluster.messages.findLast(sentBy([client], [server]));
  const oldestFirst = sampleMessages(messages, RECENT_MESSAGES).toReversed();
  deliver(
    cluster,
    oldestFirst.flatMap((message) => (request === undefined ? [message] : [message, request])),
  );
}

/** If the view service replaces the primary, one client writes at the new one. The others then use the old one. */
function useBothPrimaries(cluster: Cluster, outage: Outage, old: NodeId, earlier: readonly ObservedMessage[]): void {
  const faultAtMs = cluster.nowMs;
  // A client with a request may not know this primary yet.
  cluster.runFor(RETRY_MS);
  cluster.partition([READER, WRITER], [VIEW_SERVICE]);
  if (!outage.deployment.awaitAnnouncedView(({ primary }) => primary !== old, DETECTION_MS - RETRY_MS)) return;
  cluster.partition([FOLLOWER], [old]);
  cluster.submit(FOLLOWER, [kv.append('x', 'new;')]);
  runWhileBusy(cluster, [FOLLOWER], ANSWER_MS);

  // The read comes first, because it might wait behind the write.
  const answers = earlier.filter(({ from, to }) => to === old && !CLIENTS.includes(from));
  for (const [client, request] of [
    [READER, kv.get('x')],
    [WRITER, kv.append('x', 'old;')],
  ] as const) {
    cluster.submit(client, [request]);
    cluster.runFor(ROUND_TRIP_MS);
    replayAll(cluster, answers);
  }
  // What the old primary has sent in vain arrives late.
  replayAll(
    cluster,
    cluster.messages.filter(({ atMs, from }) => from === old && atMs >= faultAtMs - ROUND_TRIP_MS),
  );

  // The old primary learns of its new role, while the read still waits for it.
  outage.end();
  cluster.partition([READER], [VIEW_SERVICE, ...without(outage.servers, old)]);
  cluster.runFor(RETRY_MS);
  replayBetweenRetries(cluster, answers, READER, old);
  cluster.runFor(ROUND_TRIP_MS);
}

/** Ends the faults. Requires progress only if the handout does. */
function recover(cluster: Cluster, outage: Outage, until: 'answered' | 'settled'): void {
  outage.end();
  if (!outage.requiresRecovery) {
    runWhileBusy(cluster, CLIENTS, ANSWER_MS);
    if (until === 'settled') cluster.runFor(RETRY_MS);
    return;
  }
  cluster.finish(SETTLING_MS);
  if (until === 'settled') outage.settle();
}
