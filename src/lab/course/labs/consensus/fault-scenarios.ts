/** The elections and recoveries whose messages are the fault points of lab 3. The faults are in point-faults.ts. */
import type { NodeId } from '../../../../kernel/address.ts';
import { reboot, without } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import type { FaultPoints, FaultScenario } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import { READER, writePastCheckpoint } from './handover.ts';
import { LASTING_FAULTS, POINT_FAULTS } from './point-faults.ts';
import {
  ELECTION_MS,
  FIVE,
  HEARTBEAT_MS,
  perform,
  proposerOf,
  ROUND_TRIP_MS,
  rotated,
  runUntilProposed,
  THREE,
  WRITERS,
  warmUpAll,
} from './steps.ts';

const WRITES_AFTER_SNAPSHOT = 8;

/** The servers of a system in which every client knows the leader. Each minority leaves a bare majority. */
interface Roles {
  readonly servers: readonly NodeId[];
  readonly leader: NodeId;
  /** A minority that includes the leader. */
  readonly withLeader: readonly NodeId[];
  /** Another minority. */
  readonly followers: readonly NodeId[];
}

interface Change {
  readonly event: string;
  readonly cause: (cluster: Cluster, roles: Roles) => void;
}

/** Cuts off the leader's minority with a write that cannot finish. */
function depose(cluster: Cluster, { withLeader }: Roles): void {
  cluster.isolate(...withLeader, 'c3');
  cluster.submit('c3', [kv.append('x', 'stranded;')]);
  runUntilProposed(cluster, 'stranded;', ROUND_TRIP_MS);
  cluster.holdTimers(...withLeader);
}

/** Deposes the leader, and lets the others write. Returns the new leader. */
function replaceLeader(cluster: Cluster, roles: Roles): NodeId {
  depose(cluster, roles);
  for (const value of ['new;', 'newer;']) perform(cluster, READER, kv.append('x', value));
  cluster.releaseTimers(...roles.withLeader);
  cluster.heal();
  return proposerOf(cluster, 'newer;', roles.servers);
}

const LEADER_CUT_OFF: Change = { event: 'the leader was cut off', cause: depose };

const LEADER_RETURNS: Change = {
  event: 'a former leader has returned, and other followers were cut off',
  cause(cluster, roles) {
    const next = replaceLeader(cluster, roles);
    const followers = without(roles.servers, next, ...roles.withLeader);
    cluster.isolate(...followers.slice(0, roles.followers.length));
  },
};

const LEADERS_SWAP: Change = {
  event: 'a former leader has returned, and its successor was cut off',
  cause: (cluster, roles) => cluster.isolate(replaceLeader(cluster, roles)),
};

const FOLLOWER_RETURNS: Change = {
  event: 'a follower has returned that lacks writes, and the leader has restarted',
  cause(cluster, { leader, followers }) {
    cluster.crash(...followers);
    for (const client of WRITERS) perform(cluster, client, kv.append('x', `${client}.missed;`));
    reboot(cluster, leader, ...followers);
  },
};

function snapshotNeeded(event: string, cause: (cluster: Cluster, leader: NodeId, others: NodeId[]) => void): Change {
  return {
    event: `a follower has returned that lacks a snapshot, and ${event}`,
    cause(cluster, { servers, leader, followers }) {
      cluster.crash(...followers);
      writePastCheckpoint(cluster, leader, WRITERS);
      cluster.restart(...followers);
      const others = without(servers, leader, ...followers);
      cause(cluster, leader, others);
    },
  };
}

/** A follower that has installed a snapshot takes its own at other places in the log than the leader. */
const LEADER_TRUNCATES: Change = {
  event: 'the leader has taken a snapshot, and a follower has not',
  cause(cluster, { leader, followers }) {
    cluster.crash(...followers);
    writePastCheckpoint(cluster, leader, WRITERS);
    for (let count = 0; count < WRITES_AFTER_SNAPSHOT; count += 1) perform(cluster, READER, kv.put('y', `${count}`));
    cluster.restart(...followers);
    cluster.runFor(HEARTBEAT_MS);
    writePastCheckpoint(cluster, leader, [READER]);
  },
};

const OF_THREE: readonly Change[] = [
  { event: 'a follower was cut off', cause: (cluster, { followers }) => cluster.isolate(...followers) },
  LEADER_CUT_OFF,
  { event: 'all servers have restarted', cause: (cluster, { servers }) => reboot(cluster, ...servers) },
  LEADER_RETURNS,
  LEADERS_SWAP,
  FOLLOWER_RETURNS,
  snapshotNeeded('the other follower was cut off', (cluster, _, others) => cluster.isolate(...others)),
  snapshotNeeded('the leader was cut off', (cluster, leader) => cluster.isolate(leader)),
];

function scenarioOf(servers: readonly NodeId[], { event, cause }: Change): FaultScenario<readonly NodeId[]> {
  return {
    event,
    start(cluster) {
      const leader = warmUpAll(cluster, servers);
      const [order, size] = [rotated(servers, servers.indexOf(leader)), Math.floor(servers.length / 2)];
      cause(cluster, { servers, leader, withLeader: order.slice(0, size), followers: order.slice(-size) });
      cluster.submit('c4', [kv.append('x', 'first;'), kv.get('x'), kv.append('x', 'second;')]);
      return servers;
    },
  };
}

export const THREE_SERVER_POINTS: FaultPoints<readonly NodeId[]> = {
  scenarios: OF_THREE.map((change) => scenarioOf(THREE, change)),
  faults: POINT_FAULTS,
  withinMs: ELECTION_MS,
  runsMax: 126,
};

export const TRUNCATION_POINTS: FaultPoints<readonly NodeId[]> = {
  scenarios: [scenarioOf(THREE, LEADER_TRUNCATES)],
  faults: LASTING_FAULTS,
  withinMs: ELECTION_MS,
  runsMax: 6,
};

export const FIVE_SERVER_POINTS: FaultPoints<readonly NodeId[]> = {
  scenarios: [LEADER_CUT_OFF, LEADER_RETURNS, LEADERS_SWAP].map((change) => scenarioOf(FIVE, change)),
  faults: POINT_FAULTS,
  withinMs: ELECTION_MS,
  runsMax: 21,
};
