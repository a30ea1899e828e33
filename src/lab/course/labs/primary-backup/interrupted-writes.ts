/**
 * Runs in which the view changes while writes are half done, so that the two servers disagree about them. What a server
 * wrongly keeps or drops shows only when it takes over, so every run ends with a failover.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { type DirectedLink, oneWay } from '../../../../runtimes/sim/faults.ts';
import { reboot, runWhileBusy, without } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import {
  ANSWER_MS,
  CLIENTS,
  DETECTION_MS,
  type Deployment,
  RETRY_MS,
  type Roles,
  type Scenario,
  SERVERS,
  SETTLING_MS,
  VIEW_SERVICE,
} from './deployment.ts';

/** Returns the links whose loss keeps a write from finishing. */
type Loss = (roles: Roles) => DirectedLink[];

const FORWARD_LOST: Loss = ({ primary, backup }) => [[primary, backup]];
const ACKNOWLEDGEMENT_LOST: Loss = ({ primary, backup }) => [[backup, primary]];
const REPLY_LOST: Loss = ({ primary, backup }) => oneWay({ from: [primary, backup], to: CLIENTS });

/** The server in the other role stays healthy, so the handout requires recovery. */
interface Failure {
  readonly role: 'primary' | 'backup';
  /** An isolated server returns as the backup, with its old state. A crashed one is replaced by the spare. */
  readonly kind: 'isolation' | 'restart' | 'crash';
}

const ROLES = ['backup', 'primary'] as const;
const ISOLATIONS: readonly Failure[] = ROLES.map((role) => ({ role, kind: 'isolation' }));
const CRASHES: readonly Failure[] = ROLES.flatMap((role) => [
  { role, kind: 'restart' },
  { role, kind: 'crash' },
]);

interface Workload {
  /** The clients whose writes are half done. */
  readonly writers: readonly NodeId[];
  /** When their retries reach the surviving server. An early retry can repair the damage, and so hide it. */
  readonly retry: 'atOnce' | 'afterRecovery' | 'afterFailover';
  /** Number of writes by c3 while the failure lasts. */
  readonly otherWrites: number;
}

/** A value grows, a value shrinks, and a key is created. */
const OTHER_WRITES: readonly Body[] = [kv.append('x', 'other;'), kv.put('y', ''), kv.put('z', 'new;')];

const ALL_CLIENTS: Workload = { writers: CLIENTS, retry: 'atOnce', otherWrites: 1 };
/** Both servers may have executed the same number of writes, but not the same ones. */
const ONE_FOR_ONE: Workload = { writers: ['c1'], retry: 'afterRecovery', otherWrites: 1 };
/** The failed server may have executed more writes than the survivor. */
const NO_OTHER_WRITES: Workload = { writers: ['c1', 'c2'], retry: 'afterRecovery', otherWrites: 0 };
const LATE_RETRIES: Workload = { writers: ['c1', 'c2'], retry: 'afterFailover', otherWrites: 3 };

export const INTERRUPTED_WRITES: readonly Scenario['run'][] = [
  ...combine([FORWARD_LOST, ACKNOWLEDGEMENT_LOST], [...ISOLATIONS, ...CRASHES], [ALL_CLIENTS]),
  ...combine([FORWARD_LOST, ACKNOWLEDGEMENT_LOST], ISOLATIONS, [ONE_FOR_ONE, NO_OTHER_WRITES, LATE_RETRIES]),
  ...combine([ACKNOWLEDGEMENT_LOST], CRASHES, [ONE_FOR_ONE]),
  ...combine([REPLY_LOST], ISOLATIONS, [LATE_RETRIES]),
  waitForBackup,
];

function combine(
  losses: readonly Loss[],
  failures: readonly Failure[],
  workloads: readonly Workload[],
): Scenario['run'][] {
  return workloads.flatMap((workload) =>
    losses.flatMap((loss) => failures.map((failure) => interruptWrites(loss, failure, workload))),
  );
}

function interruptWrites(loss: Loss, { role, kind }: Failure, workload: Workload): Scenario['run'] {
  const { writers, retry, otherWrites } = workload;
  return (cluster, deployment) => {
    const roles = deployment.start(CLIENTS);
    const failing = roles[role];
    const others = [VIEW_SERVICE, ...without(SERVERS, failing)];
    const stranded = retry === 'atOnce' ? [] : writers;
    const healServers = (): void => {
      cluster.heal();
      cluster.partition(stranded, others);
    };
    if (kind !== 'crash') cluster.crash(...roles.spares);
    deployment.perform('c3', kv.put('y', 'before;'));

    cluster.cut(loss(roles));
    startWrites(cluster, writers);
    cluster.runFor(RETRY_MS);

    healServers();
    if (kind === 'isolation') cluster.partition([failing], others);
    else if (kind === 'restart') reboot(cluster, failing);
    else cluster.crash(failing);
    if (kind !== 'restart') deployment.awaitAnnouncedView((view) => view[role] !== failing, DETECTION_MS);
    cluster.submit('c3', OTHER_WRITES.slice(0, otherWrites));
    runWhileBusy(cluster, without(CLIENTS, ...stranded), ANSWER_MS);

    healServers();
    const { primary } = deployment.settleWithBackup();
    deployment.perform('c3', kv.append('x', 'recovered;'));
    if (retry !== 'afterFailover') {
      cluster.heal();
      cluster.finish(SETTLING_MS);
      // A put that is executed again at the failover erases these.
      for (const writer of writers) deployment.perform('c3', kv.append(ownKey(writer), 'later;'));
    }
    failOver(cluster, deployment, primary);
  };
}

/** The primary cannot reach its healthy backup for so long that it may be tempted to go on alone. */
function waitForBackup(cluster: Cluster, deployment: Deployment): void {
  const roles = deployment.start(CLIENTS);
  cluster.cut(FORWARD_LOST(roles));
  startWrites(cluster, CLIENTS);
  cluster.runFor(2 * SETTLING_MS);
  failOver(cluster, deployment, roles.primary);
}

/** Each client appends to the shared key, and puts a key of its own, which no later write hides. Either may be first. */
function startWrites(cluster: Cluster, clients: readonly NodeId[]): void {
  for (const client of clients) {
    const writes = [kv.append('x', `${client}.append;`), kv.put(ownKey(client), `${client}.put;`)];
    cluster.submit(client, cluster.random.shuffle(writes));
  }
}

function failOver(cluster: Cluster, deployment: Deployment, primary: NodeId): void {
  cluster.crash(primary);
  cluster.heal();
  for (const client of CLIENTS) cluster.submit(client, [kv.get(ownKey(client)), kv.append('x', `${client}.last;`)]);
  cluster.finish(SETTLING_MS);
  deployment.readBack('c3', ['x', 'y', 'z']);
}

function ownKey(client: NodeId): string {
  return `key-${client}`;
}
