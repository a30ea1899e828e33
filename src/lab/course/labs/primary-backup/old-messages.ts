/** Runs in which the same servers have the same roles in several views, and get the messages of the earlier ones. */
import { reboot, replay, sampleMessages, sentBy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import { inTurn } from '../cases.ts';
import {
  DETECTION_MS,
  type Deployment,
  ROUND_TRIP_MS,
  type Roles,
  type Scenario,
  SETTLING_MS,
  TWO_SERVERS,
  VIEW_SERVICE,
} from './deployment.ts';
import { THREE_SERVER_POINTS, TWO_SERVER_POINTS } from './fault-scenarios.ts';

/** A run has few writes and views, and a wrong solution may be fooled by only one of them. */
const RECENT_MESSAGES = 16;

/** Lets the two servers work in one view, and then the primary alone. The backup is left cut off from the view service. */
export function loseBackup(cluster: Cluster, deployment: Deployment): Roles {
  const roles = deployment.start(['c1', 'c2']);
  for (const value of ['a;', 'b;', 'c;']) deployment.perform('c1', kv.put('y', value));
  deployment.perform('c2', kv.append('y', 'd;'));
  deployment.cutOff(roles.backup);
  deployment.settle([roles.backup]);
  deployment.perform('c1', kv.append('x', 'alone;'));
  cluster.runFor(ROUND_TRIP_MS);
  return roles;
}

/** The new state transfer is lost, and the earlier one and the reports of its success arrive instead. */
function oldTransfer(cluster: Cluster, deployment: Deployment): void {
  const { primary, backup } = loseBackup(cluster, deployment);
  const returnedAtMs = cluster.nowMs;
  cluster.heal();
  cluster.partition([primary], [backup]);
  cluster.runFor(DETECTION_MS);
  replay(cluster, ({ atMs, from, to }) => atMs < returnedAtMs && [from, to].includes(backup), RECENT_MESSAGES);
  cluster.runFor(DETECTION_MS / 3);
  cluster.isolate(primary);
  cluster.begin('c3', kv.get('x'));
  cluster.runFor(SETTLING_MS);
  cluster.heal();
  cluster.finish(SETTLING_MS);
  deployment.readFromBackup(deployment.settleWithBackup());
}

/** A write does not reach the backup. Both servers get what they exchanged before, and the primary crashes. */
function oldAcknowledgements(cluster: Cluster, deployment: Deployment, { primary, backup }: Roles): void {
  deployment.perform('c2', kv.put('y', 'latest;'));
  const cutAtMs = cluster.nowMs;
  cluster.partition([primary], [backup]);
  cluster.begin('c1', kv.append('x', 'unacknowledged;'));
  cluster.runFor(ROUND_TRIP_MS);
  const isBetweenServers = sentBy(TWO_SERVERS, TWO_SERVERS);
  replay(cluster, (message) => message.atMs < cutAtMs && isBetweenServers(message), RECENT_MESSAGES);
  cluster.runFor(ROUND_TRIP_MS);
  cluster.crash(primary);
  cluster.heal();
  cluster.finish(SETTLING_MS);
  deployment.readBack();
}

function afterCut(cluster: Cluster, deployment: Deployment): void {
  loseBackup(cluster, deployment);
  cluster.heal();
  oldAcknowledgements(cluster, deployment, deployment.settleWithBackup());
}

/** A second restart shows whether the first one was recorded on the disk. */
function afterRestarts(cluster: Cluster, deployment: Deployment): void {
  let roles = deployment.start(['c1', 'c2']);
  for (let count = 0; count < 2; count += 1) {
    for (const value of ['a;', 'b;']) deployment.perform('c1', kv.append('y', `${count}${value}`));
    reboot(cluster, roles.backup);
    roles = deployment.settleWithBackup();
  }
  oldAcknowledgements(cluster, deployment, roles);
}

/** A replaced primary gets each earlier view, one of which let it work alone, and then a client's read. */
function oldViews(cluster: Cluster, deployment: Deployment): void {
  loseBackup(cluster, deployment);
  cluster.heal();
  const { primary } = deployment.settleWithBackup();
  const views = sampleMessages(cluster.messages.filter(sentBy([VIEW_SERVICE], [primary])), RECENT_MESSAGES);
  cluster.isolate(primary, 'c1');
  deployment.settle([primary]);
  deployment.perform('c2', kv.append('x', 'new;'));
  const readAtMs = cluster.nowMs;
  cluster.begin('c1', kv.get('x'));
  for (const view of views) {
    cluster.redeliver([view]);
    cluster.runFor(ROUND_TRIP_MS);
    replay(cluster, (message) => message.atMs >= readAtMs && sentBy(['c1'], [primary])(message));
  }
  cluster.runFor(ROUND_TRIP_MS);
  cluster.heal();
  cluster.finish(SETTLING_MS);
  deployment.readFromBackup(deployment.settleWithBackup());
}

const CASES = [afterCut, oldTransfer, oldViews, afterRestarts];
const VIEW_CHANGES = 3;

export const OLD_MESSAGE_RUNS: readonly Scenario[] = [
  {
    name: 'earlier-views',
    description:
      'Two servers regain their roles, and get the transfers, acknowledgements and views of the first time. Has fault points.',
    points: 3,
    servers: TWO_SERVERS,
    faultPoints: TWO_SERVER_POINTS,
    ...inTurn(CASES),
  },
  {
    name: 'changing-views',
    description:
      'The primary or the backup fails, three times. Each time, old messages arrive again at all nodes. Has fault points.',
    points: 3,
    seeds: 2,
    faultPoints: THREE_SERVER_POINTS,
    run(cluster, deployment) {
      const { random } = cluster;
      let roles = deployment.start(['c1', 'c2']);
      for (let count = 0; count < VIEW_CHANGES; count += 1) {
        const failing = random.pick([roles.primary, roles.backup]);
        if (random.chance(0.5)) cluster.crash(failing);
        else deployment.cutOff(failing);
        deployment.submitRandom(2);
        cluster.runFor(random.between(0, DETECTION_MS));
        cluster.restart(failing);
        cluster.heal();
        replay(cluster, () => true);
        roles = deployment.settleWithBackup();
        cluster.finish(SETTLING_MS);
      }
      replay(cluster, () => true);
      deployment.readFromBackup(deployment.settleWithBackup());
    },
  },
];
