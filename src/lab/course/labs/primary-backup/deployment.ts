/** The nodes of lab 2, and the steps that its tests share. Tests learn each server's role only from the view query. */

import type { NodeId } from '../../../../kernel/address.ts';
import { assert } from '../../../../kernel/assert.ts';
import { type DirectedLink, linksBetween } from '../../../../runtimes/sim/faults.ts';
import type { Cluster } from '../../cluster.ts';
import { checkKeyValueReply, kv, randomRequests } from '../../key-value.ts';
import type { Body, LabTest } from '../../lab.ts';

export const VIEW_SERVICE = 'views';
export const SERVERS: readonly NodeId[] = ['s1', 's2', 's3'];
export const TWO_SERVERS: readonly NodeId[] = SERVERS.slice(0, 2);
export const CLIENTS: readonly NodeId[] = ['c1', 'c2', 'c3'];
export const KEYS: readonly string[] = ['x', 'y'];

/** The handout's deadline for a reply, and for a new backup to have the whole state. */
export const SETTLING_MS = 4_000;
/** Longer than the handout lets a failure detector wait, so a state transfer starts in this time. */
export const DETECTION_MS = 1_500;
/** Enough for a heartbeat or a retry, and too short for a failure detector, with the usual timers. */
export const RETRY_MS = 220;
/** The longest time that the handout recommends for a heartbeat and two retries. */
export const ANSWER_MS = 1_200;
/** Enough for a message and its answer on a network without faults. */
export const ROUND_TRIP_MS = 10;
/** Enough for a boot counter, and too little for the store. */
const DISK_BYTES_MAX = 100;
const VIEW_POLL_MS = 100;

interface View {
  readonly number: number;
  readonly primary: NodeId | null;
  readonly backup: NodeId | null;
}

/** The servers' roles in a settled system that has a backup. */
export interface Roles {
  readonly primary: NodeId;
  readonly backup: NodeId;
  /** The servers that are in neither role. */
  readonly spares: readonly NodeId[];
}

export function checkReply(request: Body, reply: Body): string | null {
  if (request.type !== 'view') return checkKeyValueReply(request, reply);
  const { type, number, primary, backup } = reply;
  if (type !== 'view_ok') return 'its type must be "view_ok"';
  if (!Number.isSafeInteger(number) || Number(number) < 0) return 'it needs a "number", an integer from 0';
  if (![primary, backup].every((server) => server === null || SERVERS.some((name) => name === server)))
    return 'it needs a "primary" and a "backup", each the name of a server or null';
  return backup !== null && backup === primary ? 'the backup must not be the primary' : null;
}

export interface Scenario extends Omit<LabTest, 'nodes' | 'run'> {
  /** Default: all three. */
  readonly servers?: readonly NodeId[];
  readonly run: (cluster: Cluster, deployment: Deployment) => void;
}

export function nodesWith(servers: readonly NodeId[]): LabTest['nodes'] {
  const withRole = (role: string, names: readonly NodeId[]) =>
    names.map((name) => [name, { role, viewService: VIEW_SERVICE }] as const);
  return Object.fromEntries([
    [VIEW_SERVICE, { role: 'viewService', servers }],
    ...withRole('server', servers),
    ...withRole('client', CLIENTS),
  ]);
}

export function toLabTest({ points, ...scenario }: Scenario): LabTest {
  return { ...toFirstStep(scenario), points };
}

export function toFirstStep({ servers = SERVERS, run, ...test }: Omit<Scenario, 'points'>): Omit<LabTest, 'points'> {
  return {
    ...test,
    nodes: nodesWith(servers),
    run(cluster) {
      const deployment = new Deployment(cluster, servers);
      run(cluster, deployment);
      deployment.checkDisks();
    },
  };
}

export class Deployment {
  readonly #cluster: Cluster;
  readonly #servers: readonly NodeId[];
  #latest: View | null = null;

  constructor(cluster: Cluster, servers: readonly NodeId[]) {
    this.#cluster = cluster;
    this.#servers = servers;
  }

  /** Queries the view service, and checks the view's number against the previous answer. */
  view(): View {
    const { number, primary, backup } = this.#cluster.query(VIEW_SERVICE, { type: 'view' }, SETTLING_MS);
    const view = { number, primary, backup } as View; // `checkReply` has checked the fields
    const before = this.#latest;
    if (before !== null && view.number <= before.number && describe(view) !== describe(before))
      this.#cluster.fail('views', `${describe(view)} follows ${describe(before)}: a new view needs a higher number`);
    this.#latest = view;
    return view;
  }

  /** Waits for the settling time. The view must then consist of running servers, other than those that are `cutOff`. */
  settle(cutOff: readonly NodeId[] = []): View {
    this.#cluster.runFor(SETTLING_MS);
    const view = this.view();
    const healthy = this.#servers.filter((server) => this.#cluster.isUp(server) && !cutOff.includes(server));
    const isHealthy = (server: NodeId | null): boolean => server !== null && healthy.includes(server);
    const needsBackup = healthy.length > 1;
    if (!isHealthy(view.primary) || !(needsBackup ? isHealthy(view.backup) : view.backup === null)) {
      const expected = `${needsBackup ? 'a primary and a backup from' : 'no backup, and the primary'} ${healthy.join(', ')}`;
      const waited = `after ${SETTLING_MS / 1_000} s without a new fault`;
      this.#cluster.fail('progress', `${waited}, the view must have ${expected}, but it is ${describe(view)}`);
    }
    this.checkDisks();
    return view;
  }

  /** Like `settle`, when at least two servers are healthy. */
  settleWithBackup(cutOff: readonly NodeId[] = []): Roles {
    const { primary, backup } = this.settle(cutOff);
    assert(primary !== null && backup !== null, 'the test needs two healthy servers');
    return { primary, backup, spares: this.#servers.filter((server) => server !== primary && server !== backup) };
  }

  /** Settles, and lets each of the clients append to `x`, so that there is data and they know the primary. */
  start(clients: readonly NodeId[] = ['c1']): Roles {
    const roles = this.settleWithBackup();
    for (const client of clients) this.perform(client, kv.append('x', `${client};`));
    return roles;
  }

  /** Runs until the view service names another primary, or for the settling time if it does not. */
  awaitNewPrimary(old: NodeId): void {
    for (let waitedMs = 0; waitedMs < SETTLING_MS && this.view().primary === old; waitedMs += VIEW_POLL_MS)
      this.#cluster.runFor(VIEW_POLL_MS);
  }

  /**
   * Runs until the view service has sent a node a view that meets a condition, for at most `withinMs`. Returns whether
   * it has. It queries the view only after a message with new content, so that queries do not fill a counterexample.
   */
  awaitAnnouncedView(condition: (view: View) => boolean, withinMs: number): boolean {
    const texts = new Set<string>();
    let read = this.#cluster.messages.length;
    for (let waitedMs = 0; waitedMs < withinMs; waitedMs += VIEW_POLL_MS) {
      this.#cluster.runFor(VIEW_POLL_MS);
      const known = texts.size;
      for (const message of this.#cluster.messages.slice(read))
        if (message.from === VIEW_SERVICE) texts.add(message.json);
      read = this.#cluster.messages.length;
      if (texts.size > known && condition(this.view())) return true;
    }
    return false;
  }

  /** Fails unless the servers, which have stayed healthy, have the given roles. */
  requireRoles(expected: Partial<Pick<View, 'primary' | 'backup'>>): void {
    const view = this.view();
    for (const role of ['primary', 'backup'] as const) {
      if (expected[role] !== undefined && expected[role] !== view[role])
        this.#cluster.fail('views', `${expected[role]} stayed healthy, so it must be the ${role} in ${describe(view)}`);
    }
  }

  perform(client: NodeId, request: Body): void {
    this.#cluster.perform(client, request, SETTLING_MS);
  }

  submitRandom(count: number, gapMs = 0, clients: readonly NodeId[] = CLIENTS): void {
    for (const client of clients)
      this.#cluster.submit(client, randomRequests(this.#cluster, client, count, KEYS), gapMs);
  }

  readBack(client: NodeId = 'c3', keys: readonly string[] = KEYS): void {
    for (const key of keys) this.perform(client, kv.get(key));
  }

  /** Shows what the backup of a settled system holds: crashes the primary, and reads every key. */
  readFromBackup({ primary }: Roles, keys: readonly string[] = KEYS): void {
    this.#cluster.crash(primary);
    this.readBack('c3', keys);
  }

  /** Cuts the links between these nodes and the view service. */
  cutOff(...nodes: readonly NodeId[]): void {
    this.#cluster.partition(nodes, [VIEW_SERVICE]);
  }

  /** Adds `extraMs` to the latency of what is sent on the links in the next `forMs`. Later messages overtake it. */
  delay(links: readonly DirectedLink[], forMs: number, extraMs: number): void {
    this.#cluster.inject([{ type: 'degrade', atMs: 0, forMs, links, loss: 0, extraMs }]);
  }

  get linksBetweenServers(): DirectedLink[] {
    return linksBetween(...this.#servers.map((server) => [server]));
  }

  checkDisks(): void {
    const bytes = Math.max(...this.#servers.map((server) => this.#cluster.diskBytes(server)));
    // Every test checks this, so a measurement within the limit is left out of the report.
    if (bytes > DISK_BYTES_MAX) this.#cluster.requireAtMost("bytes on a server's disk", bytes, DISK_BYTES_MAX);
  }
}

function describe({ number, primary, backup }: View): string {
  return `view ${number} (primary ${primary ?? 'none'}, backup ${backup ?? 'none'})`;
}
