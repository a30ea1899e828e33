/** The view changes whose messages are the fault points of lab 2. The faults are in point-faults.ts. */
import type { NodeId } from '../../../../kernel/address.ts';
import type { Cluster } from '../../cluster.ts';
import type { FaultPoints, FaultScenario } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import { CLIENTS, DETECTION_MS, type Roles, SERVERS, SETTLING_MS, TWO_SERVERS } from './deployment.ts';
import { Outage } from './outage.ts';
import { POINT_FAULTS, READER, WRITER } from './point-faults.ts';

/** Enough to keep a client busy from a repair until the next heartbeat. */
const BUSY_REQUESTS = 24;

interface ViewChange {
  readonly event: string;
  /** Starts from a settled system, in which every client has written. */
  readonly cause: (outage: Outage, roles: Roles, cluster: Cluster) => void;
  /** Whether the primary is gone. Clients then find the next one only if they have requests. */
  readonly losesPrimary?: true;
}

/** Lets the clients write after a server was cut off, so that this server is outdated. */
function writeWithout({ deployment }: Outage, server: NodeId, cluster: Cluster): void {
  deployment.awaitAnnouncedView(({ primary, backup }) => primary !== server && backup !== server, SETTLING_MS);
  for (const client of CLIENTS) cluster.begin(client, kv.append('x', `${client}.without;`));
  cluster.finish(SETTLING_MS);
}

function returnOf(role: 'primary' | 'backup'): ViewChange {
  return {
    event: `a former ${role} has returned`,
    cause(outage, roles, cluster) {
      outage.isolate(roles[role]);
      writeWithout(outage, roles[role], cluster);
      outage.end();
    },
  };
}

const PRIMARY_CUT_OFF: ViewChange = {
  event: 'the primary has lost the view service',
  cause: (outage, { primary }) => outage.cutOff(primary),
};

const OF_TWO_SERVERS: readonly ViewChange[] = [
  returnOf('backup'),
  returnOf('primary'),
  { event: 'the backup has restarted', cause: (outage, { backup }) => outage.reboot(backup) },
  { event: 'the primary has restarted', cause: (outage, { primary }) => outage.reboot(primary), losesPrimary: true },
  { event: 'the backup was isolated', cause: (outage, { backup }) => outage.isolate(backup) },
];

const OF_THREE_SERVERS: readonly ViewChange[] = [
  { event: 'the backup has crashed', cause: (outage, { backup }) => outage.crash(backup) },
  { event: 'the primary has crashed', cause: (outage, { primary }) => outage.crash(primary), losesPrimary: true },
  PRIMARY_CUT_OFF,
  {
    event: 'a former backup has returned, and its successor was isolated',
    cause(outage, { backup, spares }, cluster) {
      outage.isolate(backup);
      writeWithout(outage, backup, cluster);
      outage.end();
      for (const spare of spares) outage.isolate(spare);
    },
  },
];

function startRequests(cluster: Cluster): void {
  const request = (_: unknown, count: number) => (count % 3 === 2 ? kv.get('x') : kv.append('x', `w${count};`));
  cluster.submit(WRITER, Array.from({ length: BUSY_REQUESTS }, request));
  cluster.submit('c2', [kv.append('x', 'concurrent;')]);
}

/** Some mistakes need a request that waits during the view change, and others need a primary without requests. */
function scenariosOf(servers: readonly NodeId[], { event, cause, losesPrimary }: ViewChange): FaultScenario<Outage>[] {
  return (losesPrimary ? [true] : [false, true]).map((isBusy) => ({
    event,
    start(cluster) {
      const outage = new Outage(cluster, servers);
      const roles = outage.settle();
      for (const client of CLIENTS) outage.deployment.perform(client, kv.append('x', `${client};`));
      cause(outage, roles, cluster);
      if (isBusy) startRequests(cluster);
      if (losesPrimary) cluster.submit(READER, [kv.get('x')]);
      return outage;
    },
  }));
}

const BOOT: FaultScenario<Outage> = {
  event: 'all nodes have started',
  start(cluster) {
    startRequests(cluster);
    cluster.submit(READER, [kv.get('x')]);
    return new Outage(cluster, TWO_SERVERS);
  },
};

export const TWO_SERVER_POINTS: FaultPoints<Outage> = {
  scenarios: [...OF_TWO_SERVERS.flatMap((change) => scenariosOf(TWO_SERVERS, change)), BOOT],
  faults: POINT_FAULTS,
  withinMs: DETECTION_MS,
  runsMax: 180,
};

export const THREE_SERVER_POINTS: FaultPoints<Outage> = {
  scenarios: OF_THREE_SERVERS.flatMap((change) => scenariosOf(SERVERS, change)),
  faults: POINT_FAULTS,
  withinMs: DETECTION_MS,
  runsMax: 90,
};
