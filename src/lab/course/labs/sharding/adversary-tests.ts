/** The tests that interrupt a migration or a transaction when the groups have done the same before. */
import type { NodeId } from '../../../../kernel/address.ts';
import { reboot, replay, runUntilCompacted, sampleMessages, sentBy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { Body, LabTest } from '../../lab.ts';
import { caseOf } from '../cases.ts';
import { admin } from './configuration.ts';
import {
  appendToAll,
  bypassesController,
  CONTROLLER,
  change,
  changeAndSettle,
  interrupt,
  isBetweenGroups,
  nodesWith,
  PAIR,
  perform,
  REPLY_WITHIN_MS,
  readAll,
  recoveryDeadline,
  runUntilSent,
} from './scenario.ts';
import { plainKey, transactionalKey } from './service.ts';

const BOTH = ['g1', 'g2'];
const NODES = nodesWith(1, BOTH);
const [LEFT, RIGHT] = [transactionalKey(0), transactionalKey(5)];
/** The handout requires a group to truncate its log within this many requests. */
const REQUESTS_PER_CHECKPOINT = 150;
const AN_HOUR_MS = 3_600_000;

/** What is interrupted, and after how many of its messages. */
interface Phase {
  readonly of: 'migration' | 'transaction';
  readonly messages: number;
}

const PHASES: readonly Phase[] = [
  ...[1, 2].map((messages) => ({ of: 'migration', messages }) as const),
  ...[2, 3, 4, 5, 6].map((messages) => ({ of: 'transaction', messages }) as const),
];

/** Moves shard 0 to g2 and back, with a transaction over both groups before and after. */
function doEverythingOnce(cluster: Cluster): void {
  perform(cluster, 'c1', appendToAll(PAIR, 'a'));
  changeAndSettle(cluster, admin.move(0, 'g2'));
  perform(cluster, 'c2', kv.append(LEFT, 'b'));
  changeAndSettle(cluster, admin.move(0, 'g1'));
  perform(cluster, 'c1', appendToAll(PAIR, 'c'), kv.get(RIGHT), kv.get(LEFT));
}

function startAgain(cluster: Cluster, { of, messages }: Phase): void {
  if (of === 'migration') change(cluster, admin.move(0, 'g2'));
  else cluster.begin('c1', appendToAll(PAIR, 'd'));
  runUntilSent(cluster, messages, of === 'migration' ? isBetweenGroups : bypassesController);
}

/** Lets a client use the keys while the groups are still cut apart, and then requires everything to finish. */
function finishAndRead(cluster: Cluster): void {
  cluster.submit('c2', [kv.append(LEFT, 'e'), kv.append(RIGHT, 'f')]);
  cluster.runFor(1_000);
  cluster.heal();
  cluster.finish(recoveryDeadline(1));
  replay(cluster, () => true);
  for (const request of [appendToAll(PAIR, 'g'), readAll(PAIR), admin.query()])
    cluster.perform('c2', request, recoveryDeadline(1));
}

/** Repeats a request until the server has truncated its log, and restarts the server. No reply is required. */
function restartAfterCheckpoint(cluster: Cluster, server: NodeId, request: (count: number) => Body): void {
  for (let count = 0; count < REQUESTS_PER_CHECKPOINT; count += 1) cluster.begin('c3', request(count));
  runUntilCompacted(cluster, server, ['c3'], REPLY_WITHIN_MS);
  cluster.stopSubmitting();
  reboot(cluster, server);
}

export const adversaryTests: readonly LabTest[] = [
  {
    name: 'old-messages',
    description: 'In each phase of a migration or a transaction, the groups get the messages of earlier ones instead.',
    points: 3,
    seeds: PHASES.length,
    nodes: NODES,
    run(cluster) {
      doEverythingOnce(cluster);
      const startedAtMs = cluster.nowMs;
      startAgain(cluster, caseOf(cluster, PHASES).chosen);
      interrupt(cluster, []);
      replay(cluster, ({ atMs, to }) => atMs < startedAtMs && BOTH.includes(to));
      finishAndRead(cluster);
    },
  },
  {
    name: 'restart-after-checkpoint',
    description: 'In each phase of a migration or a transaction, the groups truncate their logs and restart.',
    points: 3,
    seeds: PHASES.length,
    nodes: NODES,
    run(cluster) {
      doEverythingOnce(cluster);
      startAgain(cluster, caseOf(cluster, PHASES).chosen);
      interrupt(cluster, []);
      restartAfterCheckpoint(cluster, 'g1', (count) => kv.put(plainKey(1), `${count}`));
      restartAfterCheckpoint(cluster, 'g2', (count) => kv.put(plainKey(6), `${count}`));
      if (cluster.seed === 1) restartAfterCheckpoint(cluster, CONTROLLER, admin.query);
      finishAndRead(cluster);
    },
  },
  {
    name: 'search-old-messages',
    description: 'Model checks a transaction while the messages of earlier transactions and migrations are in flight.',
    points: 1,
    nodes: NODES,
    run(cluster) {
      doEverythingOnce(cluster);
      cluster.redeliver(sampleMessages(cluster.messages.filter(sentBy(BOTH, BOTH))), AN_HOUR_MS);
      cluster.search({ requests: { c1: [appendToAll(PAIR, 'd'), readAll(PAIR)] }, states: 500, walks: 40 });
      perform(cluster, 'c2', readAll(PAIR));
    },
  },
];
