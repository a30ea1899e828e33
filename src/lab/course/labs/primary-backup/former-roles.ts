/** Runs in which something from a server's former role outlasts a view change: a write in its store, or its acknowledgement. */
import type { NodeId } from '../../../../kernel/address.ts';
import { deliver, distinctMessages, runUntilSent, runWhileBusy, sentBy, without } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import {
  ANSWER_MS,
  CLIENTS,
  DETECTION_MS,
  type Deployment,
  RETRY_MS,
  ROUND_TRIP_MS,
  type Roles,
  type Scenario,
  SERVERS,
  SETTLING_MS,
  VIEW_SERVICE,
} from './deployment.ts';

/** Only c1 uses this key, so no later write and no state transfer overwrites it. */
const OWN_KEY = 'own';
const WRITE = kv.append(OWN_KEY, 'once;');

/**
 * A server is replaced with a write that the other server lacks or has not finished. It returns as the backup, and
 * becomes the primary. Only then does the client retry.
 */
function returnWithWrite(role: 'primary' | 'backup', writes: 'beforeViewChange' | 'afterViewChange'): Scenario['run'] {
  return (cluster, deployment) => {
    const roles = deployment.start(CLIENTS);
    const { primary, backup, spares } = roles;
    const replaced = roles[role];
    const replace = (): void => {
      cluster.partition([replaced, 'c1'], [VIEW_SERVICE, ...without(SERVERS, replaced)]);
      deployment.awaitAnnouncedView((view) => view[role] !== replaced, DETECTION_MS);
    };
    cluster.crash(...spares);
    if (writes === 'afterViewChange') replace();
    else cluster.cut([role === 'primary' ? [primary, backup] : [backup, primary]]);
    cluster.begin('c1', WRITE);
    cluster.runFor(RETRY_MS);
    cluster.isolate('c1');
    replace();
    deployment.perform('c2', kv.append('x', 'other;'));

    cluster.heal();
    cluster.isolate('c1');
    cluster.crash(deployment.settleWithBackup().primary);
    deployment.perform('c2', kv.get('x'));
    cluster.heal();
    cluster.finish(SETTLING_MS);
    deployment.readBack('c3', [OWN_KEY, 'x']);
  };
}

export const RETURNS_WITH_WRITE: readonly Scenario['run'][] = [
  returnWithWrite('primary', 'beforeViewChange'),
  returnWithWrite('primary', 'afterViewChange'),
  returnWithWrite('backup', 'beforeViewChange'),
];

/** Ends the backup's role, and returns the server that will be the next backup. */
type Replacement = (cluster: Cluster, deployment: Deployment, roles: Roles) => NodeId;

const BY_SPARE: Replacement = (cluster, _deployment, { backup, spares: [spare = backup] }) => {
  cluster.crash(backup);
  cluster.heal();
  return spare;
};

const BY_RESTART: Replacement = (cluster, _deployment, { backup, spares }) => {
  cluster.crash(backup, ...spares);
  cluster.heal();
  cluster.restart(backup);
  return backup;
};

/** The spare is the backup in between, but the primary cannot reach it, so the write goes on waiting. */
const BY_RETURN: Replacement = (cluster, deployment, { primary, backup, spares }) => {
  cluster.partition([primary], spares);
  cluster.isolate(backup);
  deployment.awaitAnnouncedView((view) => view.backup !== backup, DETECTION_MS);
  cluster.crash(...spares);
  cluster.heal();
  return backup;
};

/** How far the state transfer to the next backup gets. */
interface Transfer {
  /** Whether it is held back until the backup knows its role, so that no answer is a refusal. */
  readonly starts: 'atOnce' | 'late';
  /** Number of answers from the backup, after the last of which the primary can no longer reach it. */
  readonly answers: number;
  /** Whether the primary gets them, and so may take the transfer for finished. */
  readonly areAnswersLost?: true;
}

/**
 * The backup's acknowledgement of a write is held until another backup has the state, but not the write. The primary
 * then gets it, and crashes. Both servers have failed by then, so no reply is required.
 */
function holdAcknowledgement(replace: Replacement, { starts, answers, areAnswersLost }: Transfer): Scenario['run'] {
  return (cluster, deployment) => {
    const roles = deployment.start(CLIENTS);
    const { primary, backup } = roles;
    const sentBefore = cluster.messages.length;
    cluster.cut([[backup, primary]]);
    cluster.begin('c1', WRITE);
    cluster.runFor(RETRY_MS);
    const held = distinctMessages(cluster.messages.slice(sentBefore).filter(sentBy([backup], [primary])));

    const next = replace(cluster, deployment, roles);
    if (starts === 'late') {
      cluster.cut([[primary, next]]);
      cluster.runFor(DETECTION_MS);
      cluster.heal();
    }
    if (areAnswersLost) cluster.cut([[next, primary]]);
    runUntilAnswered(cluster, primary, next, answers);
    cluster.cut([[primary, next]]);
    // The second copy is for a primary that has dropped the write, and gets it again from the client.
    for (const waitMs of [ROUND_TRIP_MS, ANSWER_MS]) {
      cluster.runFor(waitMs);
      deliver(cluster, held);
    }
    cluster.runFor(RETRY_MS);

    cluster.crash(primary);
    cluster.heal();
    cluster.begin('c2', kv.get(OWN_KEY));
    runWhileBusy(cluster, CLIENTS, SETTLING_MS);
  };
}

/** Runs until the backup has sent the primary `count` messages, each after one from the primary. */
function runUntilAnswered(cluster: Cluster, primary: NodeId, backup: NodeId, count: number): void {
  for (let answer = 0; answer < count; answer += 1) {
    runUntilSent(cluster, sentBy([primary], [backup]), answer === 0 ? SETTLING_MS : ANSWER_MS);
    runUntilSent(cluster, sentBy([backup], [primary]), ANSWER_MS);
  }
}

export const HELD_ACKNOWLEDGEMENTS: readonly Scenario['run'][] = [
  holdAcknowledgement(BY_SPARE, { starts: 'atOnce', answers: 1 }),
  // A state transfer may take several round trips.
  ...[1, 2, 3].map((answers) => holdAcknowledgement(BY_SPARE, { starts: 'late', answers })),
  holdAcknowledgement(BY_SPARE, { starts: 'late', answers: 1, areAnswersLost: true }),
  holdAcknowledgement(BY_RESTART, { starts: 'late', answers: 1 }),
  holdAcknowledgement(BY_RETURN, { starts: 'late', answers: 1 }),
];
