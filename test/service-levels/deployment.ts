/**
 * A simulated store of three members, with the actions that an operator can take. Sizes and bandwidths are scaled down
 * unless `isFullSize`, and times are not.
 */
import assert from 'node:assert/strict';
import { type Address, address, type NodeId, nodeOf } from '../../src/kernel/address.ts';
import type { Message } from '../../src/kernel/process.ts';
import { NODE_TICK_MS } from '../../src/runtimes/host/tick.ts';
import type { DiskOptions } from '../../src/runtimes/sim/options.ts';
import { RemoteBackend } from '../../src/store/client/backends/remote.ts';
import { BackedStore } from '../../src/store/facade/backed-store.ts';
import type { Store } from '../../src/store/facade/store.ts';
import { ConsistencyCheck } from '../../src/store/server/consistency/check.ts';
import type { RunningMember } from '../../src/store/server/member/member.ts';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import type { MemberOptions } from '../../src/store/server/member/options.ts';
import { connectFrom } from '../../src/store/simulated/client.ts';
import { SimulatedEndpoint } from '../../src/store/simulated/grpc-transport.ts';
import type { Incarnation } from '../../src/store/simulated/incarnation.ts';
import { IO } from '../../src/store/simulated/machine.ts';
import { clientAddress } from '../../src/store/simulated/member.ts';
import { simulatePings } from '../support/simulated-pings.ts';
import { SimulatedStore } from '../support/simulated-store.ts';
import { Meter } from './meter.ts';

export const TOPOLOGIES = ['single group', 'sharded'] as const;
export type Topology = (typeof TOPOLOGIES)[number];

/** A mebibyte, scaled down. */
export const MIB = 2 ** 20 / 16;
const LIMITS = {
  historyPageBytesMax: MIB,
  rangePageBytesMax: MIB / 2,
  pageBytesMax: MIB,
  batchBytesMax: MIB,
  pipelineBytesMax: 4 * MIB,
  flushBytes: 8 * MIB,
  retainedBytes: 16 * MIB,
};
const gigabit = (mib: number) => ({ fifo: true, bytesPerSecond: 120 * mib, queueBytesMax: 64 * mib });
const FOUNDERS = ['a', 'b', 'c'];
/** The names of all members that may ever exist. */
const NAMES = [...'abcdefghij'];
const CHECK_CHANNEL = 'check';
const POLL_MS = 50;
const WAIT_MS_MAX = 60_000;

/** One instance of a service, on a machine of its own. */
export interface Instance {
  readonly name: string;
  /** The client that `connect()` returns. */
  readonly store: Store;
  /** Returns a new gRPC client, like etcd's. Unlike `store`, it notifies the member when it cancels a request. */
  connectOverGrpc(timeoutMs: number, onlyMember?: NodeId): Store;
  /** Steps the wall clock, and leaves the monotonic clock alone. */
  stepWallClock(byMs: number): void;
}

export interface DeploymentOptions {
  /** Whether members have their real limits, and links their real bandwidth. */
  readonly isFullSize?: boolean;
  readonly reads?: MemberOptions['reads'];
  readonly disk?: Partial<DiskOptions>;
}

export class Deployment extends SimulatedStore {
  readonly topology: Topology;
  readonly meter: Meter;
  readonly #unusedNames = NAMES.slice(FOUNDERS.length);
  /** The members' consistency checks, or null until `startHashChecks`. */
  #checks: ConsistencyCheck[] | null = null;
  #instanceCount = 0;

  /** Starts a store of three members, and advances virtual time until `body` has ended. */
  static async run<R>(
    topology: Topology,
    seed: number,
    body: (deployment: Deployment) => Promise<R>,
    options: DeploymentOptions = {},
  ): Promise<R> {
    const deployment = new Deployment(topology, seed, options);
    return deployment.run(async () => {
      if (topology === 'sharded') await deployment.grow({ bounds: ['h', 'p'] });
      else await deployment.untilLeader();
      return body(deployment);
    });
  }

  private constructor(topology: Topology, seed: number, { isFullSize, reads, disk }: DeploymentOptions) {
    const meter = new Meter(NAMES, (at) => this.simulation.process(at));
    const overrides = isFullSize ? {} : { limits: LIMITS, groupLimits: {} };
    super({
      simulation: { seed, network: gigabit(isFullSize ? 2 ** 20 : MIB), disk, observer: meter },
      initialMembers: FOUNDERS,
      define: (options, joins) => defineMemberNode({ ...options, reads, announces: !joins }, joins, overrides),
      onStart: (member, incarnation) => {
        this.#checks?.push(this.#attachCheck(member, incarnation));
        simulatePings(this, member);
        this.repeat(member, NODE_TICK_MS, () => {
          if (member.node.isCutOff) meter.fired.add('cutting a member off');
        });
      },
      pollMs: POLL_MS,
      waitMsMax: WAIT_MS_MAX,
    });
    this.topology = topology;
    this.meter = meter;
  }

  get completedHashChecks(): number {
    return (this.#checks ?? []).reduce((sum, { completed }) => sum + completed, 0);
  }

  addInstance(nativeTimeoutMs = 5_000): Instance {
    const index = this.#instanceCount++;
    const name = `instance-${index}`;
    const incarnation = this.addMachine(name);
    // Each instance lists another member first.
    const members = () => this.members.map((_, at, all) => all[(index + at) % all.length].name);
    const addresses = () => members().map(clientAddress);
    const dial = (at: string) => new SimulatedEndpoint(at, at.split(':')[0], incarnation);
    const { date } = incarnation.clock;
    let offsetMs = 0;
    incarnation.clock.date = () => new Date(date().getTime() + offsetMs);
    return {
      name,
      stepWallClock: (byMs) => {
        offsetMs += byMs;
      },
      store: connectFrom(incarnation, NAMES, {
        addresses: addresses(),
        discover: true,
        timeoutMs: nativeTimeoutMs,
        user: null,
      }),
      connectOverGrpc: (timeoutMs, onlyMember) =>
        new BackedStore(
          new RemoteBackend(
            onlyMember ? [clientAddress(onlyMember)] : addresses(),
            dial,
            timeoutMs,
            incarnation.clock,
            null,
          ),
        ),
    };
  }

  /** Like `serve --join`. Returns the new member's name. Clients discover the member if it is advertised. */
  async join({ replaces = null as NodeId | null, isAdvertised = true }): Promise<NodeId> {
    const node = this.#unusedNames.shift();
    assert(node !== undefined, 'a name must be left for the new member');
    const to = { peer: { host: node, port: 2380 }, client: isAdvertised ? clientAddress(node) : '' };
    assert.equal(await this.leader.changeMembers({ type: 'join', node, to, replaces }), null);
    this.simulation.add(node, this.defineMember(node));
    return node;
  }

  /** Like SIGTERM; see `server/start.ts`. Connections are not drained, so clients retry the requests in flight. */
  async stop(member: RunningMember): Promise<void> {
    await member.transferLeadership();
    this.#closeListeners(member);
    await member.close();
    await this.kill(member);
  }

  /** Like SIGKILL, after which the operating system closes the connections. */
  async kill(member: RunningMember): Promise<void> {
    this.#closeListeners(member);
    await this.sleep(1);
    this.simulation.crash(member.name);
    this.running.delete(member.name);
    this.simulation.disconnect(this.members.map((peer) => [member.name, peer.name])); // no message follows the close
    for (const peer of this.members) peer.onDisconnected(member.name);
  }

  /** Kills a member permanently. Its machine refuses connections from now on. */
  async erase(member: RunningMember): Promise<void> {
    await this.kill(member);
    this.simulation.destroy(member.name);
    refuseConnections(this.addMachine(member.name, 0));
  }

  /** Starts a stopped member, and waits until it has caught up. */
  async restart(name: NodeId): Promise<void> {
    this.simulation.restart(name);
    assert(await this.running.get(name)?.member.catchUp(WAIT_MS_MAX), `${name} must catch up`);
  }

  startHashChecks(): void {
    this.#checks = [...this.running.values()].map(({ member, incarnation }) => this.#attachCheck(member, incarnation));
  }

  #closeListeners({ name }: RunningMember): void {
    refuseConnections(this.running.get(name).incarnation);
  }

  /** Connects a member's consistency check to its peers, through a side channel like that of a real `Host`. */
  #attachCheck(member: RunningMember, incarnation: Incarnation): ConsistencyCheck {
    const { name, core, lifecycle, environment } = member;
    const node = Object.assign(Object.create(member.node), {
      isConnected: (peer: NodeId) => this.running.has(peer),
      isRelayed: () => false,
      sendAsGuest: (channel: string, to: Address, message: Message) => {
        const packet = { type: 'external', to: channel, from: address(name, channel), message };
        member.node.deliver(IO, { type: 'transmit', to: nodeOf(to), packet });
      },
    });
    const check = new ConsistencyCheck({
      node,
      core,
      lifecycle,
      environment,
      channel: CHECK_CHANNEL,
      onLog: undefined,
      intervalMs: 2_000,
    });
    const toMember = incarnation.onExternalMessage;
    incarnation.onExternalMessage = (event) =>
      event.to === CHECK_CHANNEL ? check.onMessage(nodeOf(event.from), event.message) : toMember(event);
    member.subscribe({
      onCoreEvent: () => check.onMembershipChange(),
      onDisconnected: (peer) => check.onDisconnected(peer),
    });
    return check;
  }
}

function refuseConnections({ connections }: Incarnation): void {
  for (const protocol of ['native', 'grpc'] as const) connections.listen(protocol, (connection) => connection.close());
  connections.closeAll();
}
