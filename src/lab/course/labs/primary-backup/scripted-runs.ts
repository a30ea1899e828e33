/** Runs that each force one situation, whatever the solution's messages are. */
import { linksBetween, oneWay } from '../../../../runtimes/sim/faults.ts';
import { sentBy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import { inTurn } from '../cases.ts';
import {
  CLIENTS,
  DETECTION_MS,
  type Deployment,
  KEYS,
  RETRY_MS,
  ROUND_TRIP_MS,
  type Scenario,
  SERVERS,
  SETTLING_MS,
  VIEW_SERVICE,
} from './deployment.ts';
import { HELD_ACKNOWLEDGEMENTS, RETURNS_WITH_WRITE } from './former-roles.ts';
import { INTERRUPTED_WRITES } from './interrupted-writes.ts';

/** A backup restarts and becomes the primary. Only then does the view service get what it sent before the restart. */
function receiveOldHeartbeats(cluster: Cluster, deployment: Deployment): void {
  const { primary, backup, spares } = deployment.start();
  cluster.crash(...spares);
  deployment.delay([[backup, VIEW_SERVICE]], 250, 3.5 * SETTLING_MS);
  cluster.runFor(250);
  cluster.crash(backup);
  cluster.restart(backup);
  deployment.settleWithBackup();
  cluster.crash(primary);
  deployment.settle();
  cluster.restart(primary);
  const roles = deployment.settleWithBackup();
  deployment.settle();
  deployment.requireRoles(roles);
  deployment.readBack();
}

/** An append takes effect, but its client hears nothing until one or two primaries have crashed. */
function loseReply(crashes: 1 | 2): Scenario['run'] {
  return (cluster, deployment) => {
    let { primary } = deployment.start(['c1', 'c2']);
    cluster.cut(oneWay({ from: SERVERS, to: ['c1'] }));
    cluster.begin('c1', kv.append('x', 'a'));
    cluster.runFor(500);
    cluster.isolate('c1');
    deployment.perform('c2', kv.append('x', 'b'));
    if (crashes === 2) {
      cluster.crash(primary);
      ({ primary } = deployment.settleWithBackup());
    }
    cluster.crash(primary);
    cluster.heal();
    cluster.finish(SETTLING_MS);
    deployment.readBack();
  };
}

const FIRST_PUT = kv.put('x', 'first;');
/** To a replaced primary, the put seems to change nothing. */
const STALE_REQUESTS = [kv.get('x'), kv.append('x', 'old;'), FIRST_PUT];

function useReplacedPrimary(request: Body, reaches: 'nobody' | 'servers'): Scenario['run'] {
  return (cluster, deployment) => {
    const { primary } = deployment.start(['c1', 'c2']);
    deployment.perform('c1', FIRST_PUT);
    deployment.cutOff(primary, 'c1');
    if (reaches === 'nobody') cluster.partition([primary, 'c1'], [...SERVERS.filter((s) => s !== primary), 'c2']);
    deployment.settle([primary]);
    deployment.perform('c2', kv.append('x', 'new;'));
    cluster.begin('c1', request);
    cluster.runFor(SETTLING_MS);
    deployment.perform('c2', kv.get('x'));
    cluster.heal();
    cluster.finish(SETTLING_MS);
    deployment.readBack();
  };
}

/** The backup's answer to a request reaches the primary after its replacement. It proves nothing about a later read. */
function acknowledgeLate(request: Body): Scenario['run'] {
  return (cluster, deployment) => {
    const { primary, backup } = deployment.start(CLIENTS);
    const sentBefore = cluster.messages.length;
    cluster.cut([[backup, primary]]);
    cluster.begin('c1', request);
    cluster.runFor(RETRY_MS);
    const answers = cluster.messages.slice(sentBefore).filter(sentBy([backup], [primary]));
    cluster.isolate(primary, 'c1', 'c3');
    deployment.perform('c2', kv.append('x', 'new;'));
    cluster.begin('c3', kv.get('x'));
    cluster.runFor(ROUND_TRIP_MS);
    cluster.redeliver(answers);
    cluster.runFor(RETRY_MS);
    cluster.heal();
    cluster.finish(SETTLING_MS);
    deployment.readBack();
  };
}

/** What the servers send each other arrives `extraMs` late: a state transfer if the backup crashes, or else a write. */
function delayMessages(extraMs: number, firstBackup: 'crashes' | 'stays'): Scenario['run'] {
  return (cluster, deployment) => {
    const { backup } = deployment.start();
    deployment.delay(deployment.linksBetweenServers, DETECTION_MS, extraMs);
    const arrivedAtMs = cluster.nowMs + DETECTION_MS + extraMs;
    if (firstBackup === 'crashes') cluster.crash(backup);
    cluster.submit('c1', [kv.put('x', 'old;')]);
    cluster.runFor(DETECTION_MS);
    deployment.perform('c1', kv.put('x', 'new;'));
    deployment.perform('c2', kv.append('y', 'a'));
    deployment.readFromBackup(deployment.settleWithBackup());
    deployment.perform('c2', kv.append('x', 'b'));
    cluster.runFor(Math.max(0, arrivedAtMs - cluster.nowMs));
    deployment.readBack();
  };
}

export const SCRIPTED_RUNS: readonly Scenario[] = [
  {
    name: 'no-faults',
    description: 'One client works, and then three at once. The view gets a primary and a backup, and keeps them.',
    points: 5,
    run(cluster, deployment) {
      const [read, add] = [kv.get('x'), kv.append('x', 'b')];
      cluster.submit('c1', [read, kv.put('x', 'a'), read, add, add, read, kv.append('y', 'c'), kv.put('x', ''), read]);
      cluster.finish(SETTLING_MS);
      const roles = deployment.settleWithBackup();
      deployment.submitRandom(20);
      cluster.finish(SETTLING_MS);
      deployment.settle();
      deployment.requireRoles(roles);
    },
  },
  {
    name: 'backup-fails',
    description: 'Backups crash and return, one of them during its state transfer. The primary goes on, even alone.',
    points: 5,
    run(cluster, deployment) {
      const { primary, backup, spares } = deployment.start();
      cluster.partition([primary], spares);
      cluster.crash(backup);
      cluster.runFor(DETECTION_MS);
      cluster.crash(...spares);
      cluster.heal();
      deployment.submitRandom(3);
      deployment.settle();
      cluster.finish(SETTLING_MS);
      cluster.restart(backup);
      deployment.settle();
      cluster.restart(...spares);
      deployment.submitRandom(3);
      deployment.settle();
      deployment.requireRoles({ primary, backup });
      deployment.readBack();
    },
  },
  {
    name: 'failover',
    description: 'Three primaries in turn crash while clients work. The last messages of each may be lost.',
    points: 7,
    seeds: 3,
    run(cluster, deployment) {
      let roles = deployment.start(CLIENTS);
      for (let round = 0; round < 3; round += 1) {
        const { primary, backup } = roles;
        deployment.submitRandom(2 * cluster.seed);
        cluster.runFor(cluster.random.between(0, 10 * cluster.seed));
        cluster.cut([[primary, backup]]);
        cluster.submit('c1', [kv.append(`round${round}`, 'a')]);
        cluster.runFor(50);
        cluster.crash(primary);
        cluster.heal();
        cluster.finish(SETTLING_MS);
        deployment.readBack('c3', [...KEYS, `round${round}`]);
        cluster.restart(primary);
        roles = deployment.settleWithBackup();
        deployment.requireRoles({ primary: backup });
      }
    },
  },
  {
    name: 'fast-restart',
    description:
      'Servers restart too quickly to miss a heartbeat. Messages to and from their earlier selves arrive late.',
    points: 5,
    seeds: 3,
    run(cluster, deployment) {
      if (cluster.seed === 3) return receiveOldHeartbeats(cluster, deployment);
      const restart = (server: string): void => {
        if (cluster.seed === 2) {
          deployment.delay(linksBetween([server], [VIEW_SERVICE]), 150, 300);
          cluster.runFor(150);
        }
        cluster.crash(server);
        cluster.restart(server);
      };
      restart(deployment.start().backup);
      cluster.runFor(300);
      restart(deployment.settleWithBackup().primary);
      cluster.submit('c1', [kv.get('x'), kv.append('x', 'a')]);
      cluster.runFor(300);
      cluster.finish(SETTLING_MS);
      deployment.readFromBackup(deployment.settleWithBackup());
    },
  },
  {
    name: 'unfinished-transfer',
    description: 'The primary is cut off before a new backup, which is empty or outdated, has received the state.',
    points: 5,
    seeds: 2,
    run(cluster, deployment) {
      let roles = deployment.start();
      if (cluster.seed === 2) {
        cluster.isolate(roles.backup);
        deployment.settle([roles.backup]);
        deployment.perform('c1', kv.append('x', 'a'));
        cluster.heal();
        roles = deployment.settleWithBackup();
      }
      const { primary, backup, spares } = roles;
      cluster.isolate(backup);
      cluster.partition([primary], spares);
      cluster.runFor(SETTLING_MS);
      cluster.isolate(primary);
      cluster.begin('c2', kv.get('x'));
      cluster.runFor(SETTLING_MS);
      cluster.heal();
      cluster.finish(SETTLING_MS);
      deployment.readFromBackup(deployment.settleWithBackup());
    },
  },
  {
    name: 'data-lost',
    description: 'The primary and the backup both crash. The service may stop, but must not go on without the data.',
    points: 5,
    seeds: 4,
    run(cluster, deployment) {
      const { primary, backup, spares } = deployment.start();
      cluster.crash(primary, backup);
      if (cluster.seed === 1) cluster.crash(...spares);
      if (cluster.seed >= 3) cluster.restart(backup);
      if (cluster.seed === 4) cluster.restart(primary);
      cluster.begin('c1', kv.get('x'));
      cluster.runFor(SETTLING_MS);
      cluster.restart(...SERVERS);
      cluster.begin('c2', kv.get('x'));
      cluster.runFor(SETTLING_MS);
    },
  },
  {
    name: 'retry-after-failover',
    description:
      'The view changes while writes are half done. Their clients retry at once, after the recovery or after another failover.',
    points: 5,
    ...inTurn([loseReply(1), loseReply(2), ...INTERRUPTED_WRITES, ...RETURNS_WITH_WRITE]),
  },
  {
    name: 'deposed-primary',
    description: 'A client reads or writes at a replaced primary, which may still reach the other servers.',
    points: 7,
    ...inTurn([
      ...STALE_REQUESTS.map((request) => useReplacedPrimary(request, 'nobody')),
      ...STALE_REQUESTS.map((request) => useReplacedPrimary(request, 'servers')),
      acknowledgeLate(kv.get('x')),
      acknowledgeLate(kv.append('x', 'old;')),
    ]),
  },
  {
    name: 'same-order',
    description:
      'Messages between the servers overtake each other while three clients append. Then the primary crashes.',
    points: 5,
    seeds: 3,
    run(cluster, deployment) {
      const roles = deployment.start(CLIENTS);
      for (let round = 0; round < 2 * cluster.seed; round += 1) {
        cluster.inject([{ type: 'hold', atMs: 0, forMs: 40, links: deployment.linksBetweenServers, share: 0.5 }]);
        for (const client of CLIENTS) cluster.submit(client, [kv.append('x', `${client}.${round};`)]);
        cluster.runFor(40);
        cluster.finish(SETTLING_MS);
      }
      deployment.readFromBackup(roles);
    },
  },
  {
    name: 'late-messages',
    description:
      "A state transfer, a forwarded write or a former backup's acknowledgement arrives late, before or after the next failover.",
    points: 5,
    ...inTurn([
      ...[3_000, 9_000].flatMap((extraMs) => [delayMessages(extraMs, 'crashes'), delayMessages(extraMs, 'stays')]),
      ...HELD_ACKNOWLEDGEMENTS,
    ]),
  },
];
