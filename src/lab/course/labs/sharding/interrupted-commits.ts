/**
 * Runs in which two groups of a transaction are cut apart, and clients go on at both. Later requests must neither
 * see half of the transaction, nor make a group forget a decision that the other one needs to release its locks.
 */
import { reboot, runWhileBusy, sentBy, without } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { Body, LabTest } from '../../lab.ts';
import { admin } from './configuration.ts';
import {
  ALL_CLIENTS,
  appendToAll,
  CLIENTS,
  CONTROLLER,
  ELECTION_MS,
  GROUPS,
  interrupt,
  joinThirdGroup,
  MIGRATION_MS,
  OPERATOR,
  RETRIES_MS,
  ROUND_TRIP_MS,
  readAll,
  recoveryDeadline,
  runUntilSent,
  type Shards,
} from './scenario.ts';
import { transaction, transactionalKey } from './service.ts';

/** Longer than the timeouts with which a solution can meet the handout's deadlines. */
const LONG_OUTAGE_MS = 8_000;
/** A run has a join, and at most one move. */
const DEADLINE = recoveryDeadline(2);

/** One shard of each group. The group that sends first is taken for the coordinator: a wrong guess makes a run easier. */
interface Parts {
  readonly coordinator: number;
  readonly participant: number;
  readonly uninvolved: number;
  readonly coordinatingGroup: string;
}

/** What the transaction of c1 does at g1 and at g2. */
type Operations = readonly [(shard: number) => Body, (shard: number) => Body];
/** What happens while the groups are cut apart. */
type Outage = (cluster: Cluster, parts: Parts) => void;

const read = (shard: number): Body => kv.get(transactionalKey(shard));
const write = (shard: number): Body => kv.append(transactionalKey(shard), 'interrupted;');

/** The number of the first message between the groups that is lost, with its meaning in plain two-phase commit. */
const [PREPARE, VOTE, DECISION, ACKNOWLEDGEMENT] = [1, 2, 3, 4];

export const INTERRUPTED_COMMITS: readonly LabTest['run'][] = [
  ...[PREPARE, VOTE, DECISION, ACKNOWLEDGEMENT].map((lost) => interruptCommit(lost, useCoordinator)),
  ...[VOTE, DECISION].flatMap((lost) =>
    [useParticipant, useBoth, moveAway('coordinator'), moveAway('participant'), moveUnnoticed, waitLong].map((outage) =>
      interruptCommit(lost, outage),
    ),
  ),
  interruptCommit(VOTE, thenRestart(waitLong)),
  interruptCommit(DECISION, thenRestart(useCoordinator)),
  interruptCommit(DECISION, thenRestart(useParticipant)),
  interruptCommit(DECISION, useCoordinator, [read, read]),
  interruptCommit(DECISION, useParticipant, [write, read]),
  interruptCommit(DECISION, useParticipant, [read, write]),
  loseAbort('g3', 2),
  loseAbort('g2', 1),
  loseAbort('g1', 0),
];

function interruptCommit(lost: number, outage: Outage, [atG1, atG2]: Operations = [write, write]): LabTest['run'] {
  return (cluster) => {
    const shards = warmUp(cluster);
    const [first, second, uninvolved] = shards;

    const sentBefore = cluster.messages.length;
    cluster.begin('c1', transaction(atG1(first), atG2(second)));
    runUntilSent(cluster, lost, isToOtherGroup);
    interrupt(cluster, []);
    runWhileBusy(cluster, ['c1'], ROUND_TRIP_MS);
    const coordinatingGroup = cluster.messages.slice(sentBefore).find(isToOtherGroup)?.from ?? 'g1';
    const [coordinator, participant] = coordinatingGroup === 'g2' ? [second, first] : [first, second];
    outage(cluster, { coordinator, participant, uninvolved, coordinatingGroup });
    requireFreeLocks(cluster, shards);
  };
}

/**
 * One of a transaction's three groups has given its shard away unnoticed, so it may refuse. The other two exchange a
 * prepare and a vote, and whatever follows the prepare on its link is lost.
 */
function loseAbort(refusingGroup: string, index: 0 | 1 | 2): LabTest['run'] {
  return (cluster) => {
    const shards = warmUp(cluster);
    const others = without(GROUPS, refusingGroup);
    cluster.partition(['c1', ...others], [CONTROLLER]);
    cluster.begin(OPERATOR, admin.move(shards[index], cluster.random.pick(others)));
    cluster.runFor(MIGRATION_MS);

    const sentBefore = cluster.messages.length;
    const isBetweenOthers = (message: ObservedMessage): boolean =>
      message.from !== message.to && sentBy(others, others)(message);
    cluster.begin('c1', appendToAll(shards, 'refused;'));
    runUntilSent(cluster, VOTE, isBetweenOthers);
    const prepare = cluster.messages.slice(sentBefore).find(isBetweenOthers);
    if (prepare !== undefined) cluster.cut([[prepare.from, prepare.to]]);
    cluster.isolate('c1');
    cluster.runFor(RETRIES_MS);
    requireFreeLocks(cluster, shards);
  };
}

/** Lets g3 join, and runs a transaction until it has ended. Every client learns the configuration. */
function warmUp(cluster: Cluster): Shards {
  const shards = joinThirdGroup(cluster);
  cluster.perform('c1', appendToAll(shards, 'first;'), DEADLINE);
  for (const client of ALL_CLIENTS) cluster.perform(client, read(shards[2]), DEADLINE);
  cluster.runFor(RETRIES_MS);
  return shards;
}

/** Ends the faults. c1 returns last, because the release of its locks must not depend on its further requests. */
function requireFreeLocks(cluster: Cluster, shards: Shards): void {
  cluster.heal();
  cluster.isolate('c1');
  cluster.perform('c2', appendToAll(shards, 'after;'), DEADLINE);
  cluster.heal();
  cluster.finish(DEADLINE);
  cluster.perform('c1', appendToAll(shards, 'last;'), DEADLINE);
}

function isToOtherGroup({ from, to }: ObservedMessage): boolean {
  return (from === 'g1' && to === 'g2') || (from === 'g2' && to === 'g1');
}

/** The same client and another finish later requests, which do not need the participant. */
function useCoordinator(cluster: Cluster, { coordinator, uninvolved }: Parts): void {
  for (const client of ['c1', 'c3']) {
    for (const round of [1, 2, 3]) {
      const single = kv.append(transactionalKey(coordinator), `${client}.single${round};`);
      cluster.submit(client, [single, appendToAll([coordinator, uninvolved], `${client}.next${round};`)]);
    }
  }
  cluster.runFor(RETRIES_MS);
  cluster.stopSubmitting();
}

/** Each kind of request meets the participant's lock. The write comes last, because the reads might wait behind it. */
function useParticipant(cluster: Cluster, { coordinator, participant, uninvolved }: Parts): void {
  cluster.submit('c1', [read(participant)]);
  cluster.submit('c2', [read(coordinator), readAll([participant])]);
  cluster.submit('c3', [read(coordinator), readAll([participant, uninvolved])]);
  cluster.runFor(3 * ROUND_TRIP_MS);
  cluster.submit(OPERATOR, [kv.put(transactionalKey(participant), 'put;'), read(participant)]);
  cluster.runFor(RETRIES_MS);
}

/** Further transactions over the same groups queue up behind the first. */
function useBoth(cluster: Cluster, { coordinator, participant }: Parts): void {
  for (const client of CLIENTS) {
    cluster.submit(client, [appendToAll([coordinator, participant], `${client}.next;`)]);
    cluster.runFor(ROUND_TRIP_MS);
  }
  cluster.runFor(RETRIES_MS);
}

function moveAway(part: 'coordinator' | 'participant'): Outage {
  return (cluster, parts) => {
    cluster.submit(OPERATOR, [admin.move(parts[part], 'g3')]);
    cluster.submit('c3', [appendToAll([parts[part], parts.uninvolved], 'waiting;')]);
    cluster.runFor(MIGRATION_MS);
    cluster.submit('c1', [read(parts[part])]);
    cluster.runFor(RETRIES_MS);
  };
}

/** The coordinator goes on sending to a group that may no longer have the participant's shard. */
function moveUnnoticed(cluster: Cluster, parts: Parts): void {
  cluster.partition([parts.coordinatingGroup], [CONTROLLER]);
  moveAway('participant')(cluster, parts);
  cluster.heal();
  cluster.partition([parts.coordinatingGroup], [CONTROLLER]);
  cluster.runFor(RETRIES_MS);
}

/** A group may time out, but must not stop sending its decision. */
function waitLong(cluster: Cluster): void {
  cluster.isolate('c1');
  cluster.runFor(LONG_OUTAGE_MS);
}

function thenRestart(outage: Outage): Outage {
  return (cluster, parts) => {
    outage(cluster, parts);
    reboot(cluster, ...GROUPS);
    cluster.runFor(ELECTION_MS);
  };
}
