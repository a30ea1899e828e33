import assert from 'node:assert/strict';
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type StoreStatus } from '../../../src/exports/coterie.ts';
import type { Endpoint } from '../../../src/runtimes/host/net/endpoint.ts';
import { MAIN } from '../paths.ts';
import { close, freePorts, listen } from '../ports.ts';
import { Subprocess } from '../subprocess.ts';
import { until } from '../until.ts';
import { Link } from './link.ts';
import { starting } from './pace.ts';

/** A member that runs as a real process, and can be restarted on the same data directory. */
export class TestNode extends Subprocess {
  /** Whether members serve request-reply. Off by default, because its code is slow to load. */
  static servesCalls = false;
  readonly client: string;
  /** The request-reply endpoint. Used only if `servesCalls` is set. */
  readonly calls: Endpoint;
  readonly directory: string;
  /** Entry file for the next start. It may belong to another release. */
  program: string = MAIN;
  /** Command-line arguments for the next start. */
  flags: readonly string[];

  constructor({ name, client, calls }: Listeners, directory: string, flags: readonly string[]) {
    super(name);
    this.client = client;
    this.calls = { host: '127.0.0.1', port: calls };
    this.directory = directory;
    const listeners = ['--client', client, ...(TestNode.servesCalls ? ['--request-reply', `${calls}`] : [])];
    this.flags = ['serve', '--name', name, '--data', directory, ...listeners, ...flags];
  }

  /** Resolves when the member serves clients. Rejects with its stderr if it exits first. */
  start(): Promise<void> {
    return starting(this.fork(this.program, this.flags).ready());
  }

  /** Reads the format version of the member's data directory. */
  async format(): Promise<number> {
    return JSON.parse(await readFile(join(this.directory, 'identity.json'), 'utf8')).format;
  }

  /** Returns the member's status, or null if the request fails. */
  async status(): Promise<StoreStatus | null> {
    await using store = connect(this.client, { timeoutMs: 1_000 });
    return await store.status().catch(() => null);
  }
}

/** Runs a cluster of real processes on free ports, in a temporary directory that `close` deletes. */
export class TestCluster {
  readonly nodes: readonly TestNode[];
  readonly #directory: string;
  readonly #links: Links;

  private constructor(nodes: readonly TestNode[], directory: string, links: Links) {
    this.nodes = nodes;
    this.#directory = directory;
    this.#links = links;
  }

  /**
   * Starts a cluster, and waits until it has a leader and its members know each other.
   * @param data  a folder with a data directory to copy for each member. If set, waits only until the members serve
   */
  static async start(
    count = 3,
    more: readonly string[] = [],
    program: string = MAIN,
    data?: string,
  ): Promise<TestCluster> {
    const cluster = await TestCluster.prepare(count, more, program, data);
    try {
      if (data !== undefined) await Promise.all(cluster.nodes.map((node) => node.start()));
      else {
        await cluster.startAll();
        await acquainted(cluster.nodes);
        if (cluster.#links.resetMisroutedConnections()) await cluster.leader();
      }
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** Like `start`, but leaves the start of each member to the caller. */
  static async prepare(count: number, more: readonly string[], program: string, data?: string): Promise<TestCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'coterie-e2e-'));
    if (data !== undefined) await cp(data, directory, { recursive: true });
    const ports = await freePorts(3 * count);
    const places = Array.from({ length: count }, (_, index) => ({
      name: String.fromCharCode('a'.charCodeAt(0) + index),
      client: `127.0.0.1:${ports[3 * index]}`,
      calls: ports[3 * index + 1] ?? 0,
      peerPort: ports[3 * index + 2] ?? 0,
    }));
    const links = await Links.between(places);
    const nodes = places.map((place) => {
      const { name, peerPort } = place;
      const flags = count === 1 ? [] : ['--peer', `127.0.0.1:${peerPort}`, '--cluster', links.clusterAsSeenBy(name)];
      return new TestNode(place, join(directory, name), [...flags, ...more]);
    });
    for (const node of nodes) node.program = program;
    return new TestCluster(nodes, directory, links);
  }

  /** Partitions a member from its peers. Clients still reach it. */
  isolate(node: TestNode): void {
    for (const link of this.#links.of(node.name)) link.cut();
  }

  /** Partitions two members from each other, until `rejoin` is called for either. */
  cutLink(one: TestNode, other: TestNode): void {
    const others = this.#links.of(other.name);
    for (const link of this.#links.of(one.name)) if (others.includes(link)) link.cut();
  }

  rejoin(node: TestNode): void {
    for (const link of this.#links.of(node.name)) link.heal();
  }

  get endpoints(): string[] {
    return this.nodes.map(({ client }) => client);
  }

  node(name: string): TestNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    assert(node !== undefined, `the cluster has a member ${name}`);
    return node;
  }

  /** Starts all stopped members, and waits for a leader. */
  async startAll(): Promise<void> {
    await Promise.all(this.nodes.filter((node) => !node.isRunning).map((node) => node.start()));
    await this.leader();
  }

  killAll(): Promise<void[]> {
    return Promise.all(this.nodes.map((node) => node.kill()));
  }

  /** Waits for a leader that a majority follows. Members in `except` are neither queried nor returned. */
  leader(except: readonly TestNode[] = []): Promise<TestNode> {
    const asked = this.nodes.filter((node) => !except.includes(node));
    return until(
      async () => {
        const leaders = (await Promise.all(asked.map((node) => node.status()))).map((status) => status?.leader);
        return asked.find(({ name }) => 2 * leaders.filter((each) => each === name).length > this.nodes.length);
      },
      () => `there is no leader; complaints: ${this.nodes.map((node) => node.complaints)}`,
    );
  }

  async follower(): Promise<TestNode> {
    const leader = await this.leader();
    const follower = this.nodes.find((node) => node !== leader);
    assert(follower !== undefined, 'a cluster of several members has followers');
    return follower;
  }

  async close(): Promise<void> {
    await this.killAll();
    await this.#links.close();
    await rm(this.#directory, { recursive: true, force: true });
  }
}

/**
 * Waits until each member knows a leader and all client addresses. The last member may be ready long after a majority
 * is.
 */
async function acquainted(nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) {
    await until(
      async () => {
        const status = await node.status();
        return (status?.leader && status.members.every(({ clientAddress }) => clientAddress !== '')) || undefined;
      },
      () => `${node.name} does not know the others: ${node.complaints}`,
    );
  }
}

interface Listeners {
  readonly name: string;
  readonly client: string;
  readonly calls: number;
}

interface Place extends Listeners {
  readonly peerPort: number;
}

interface DirectedLink {
  readonly from: string;
  readonly to: string;
  readonly link: Link;
}

/**
 * The peer address that members advertise, and that the others dial when a link fails. It drops every connection,
 * because a member's real port would bypass a cut link.
 */
interface Advertised {
  readonly server: Server;
  readonly port: number;
}

/** One proxy `Link` for each ordered pair of members. A member is given its links' addresses as those of its peers. */
class Links {
  readonly #links: readonly DirectedLink[];
  readonly #advertised: Advertised;

  private constructor(links: readonly DirectedLink[], advertised: Advertised) {
    this.#links = links;
    this.#advertised = advertised;
  }

  static async between(places: readonly Place[]): Promise<Links> {
    const pairs = places.flatMap((from) => places.filter((to) => to !== from).map((to) => ({ from, to })));
    const links = pairs.map(async ({ from, to }) => {
      return { from: from.name, to: to.name, link: await Link.open(to.peerPort) };
    });
    const server = createServer((socket) => socket.destroy());
    return new Links(await Promise.all(links), { server, port: await listen(server, 0) });
  }

  clusterAsSeenBy(name: string): string {
    const others = this.#links.filter(({ from }) => from === name);
    const own = `${name}=127.0.0.1:${this.#advertised.port}`;
    return [own, ...others.map(({ to, link }) => `${to}=127.0.0.1:${link.port}`)].join(',');
  }

  /**
   * A new cluster stores its first leader's `--cluster` until each member has advertised its own address. A member that
   * dials a peer meanwhile can reach it through a link of that leader, which `isolate` would not cut.
   * @returns whether any connection was reset
   */
  resetMisroutedConnections(): boolean {
    const connectionsOfPair = ({ from, to }: DirectedLink): number =>
      this.of(from)
        .filter((link) => this.of(to).includes(link))
        .reduce((sum, link) => sum + link.openConnections, 0);
    if (this.#links.every((link) => connectionsOfPair(link) > 0)) return false;
    const shared = this.#links.filter((link) => connectionsOfPair(link) > 1);
    for (const { link } of shared) link.reset();
    return shared.length > 0;
  }

  of(name: string): Link[] {
    return this.#links.filter(({ from, to }) => from === name || to === name).map(({ link }) => link);
  }

  async close(): Promise<void> {
    await Promise.all([close(this.#advertised.server), ...this.#links.map(({ link }) => link.close())]);
  }
}
