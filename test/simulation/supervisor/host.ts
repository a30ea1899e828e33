/** A simulated machine that runs one instance of a service, with the production code of `open`, `/readyz` and `close`. */
import type { Random } from '../../../src/kernel/random.ts';
import type { Endpoint } from '../../../src/runtimes/host/net/endpoint.ts';
import { CALL_TIMEOUT_MS } from '../../../src/store/client/backends/native.ts';
import { RemoteBackend } from '../../../src/store/client/backends/remote.ts';
import { Members } from '../../../src/store/client/members.ts';
import { clusterClient } from '../../../src/store/embedded/member/join.ts';
import type { RunningMember } from '../../../src/store/server/member/member.ts';
import {
  type InstanceRuntime,
  type InstanceServer,
  openInstance,
} from '../../../src/store/server/membership/instance.ts';
import { createPlaceholderServices } from '../../../src/store/server/services/assemble.ts';
import { probe } from '../../../src/store/server/services/http/probes.ts';
import { CLIENT_PORT } from '../../../src/store/simulated/connection.ts';
import { SimulatedEndpoint, serveGrpc } from '../../../src/store/simulated/grpc-transport.ts';
import { Incarnation } from '../../../src/store/simulated/incarnation.ts';
import { type HostedCode, type HostingMachine, hostingNode } from '../../../src/store/simulated/machine.ts';
import type { VirtualTime } from '../../support/virtual-time.ts';
import type { PeerNetwork } from './peer-network.ts';
import { type Data, SimulatedServer } from './server.ts';

const READYZ = new URL('http://host/readyz');
const PROBE_TIMEOUT_MS = 3_000;

/** State shared by the hosts of one run. */
export interface World {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly network: PeerNetwork;
  log(line: string): void;
}

/** How a process ended. `warned` is a close with the warning `handoverUnfinished`. */
export type Exit = 'closed' | 'warned' | 'killed';

export class Host {
  readonly name: string;
  readonly instance: string;
  readonly address: Endpoint;
  readonly world: World;
  machine: HostingMachine;
  incarnation: Incarnation;
  /** The host's data, or null while its directory is empty. */
  data: Data | null = null;
  state: 'stopped' | 'opening' | 'open' | 'closing' = 'stopped';
  /** Time at which the host's stall began, or null if it is not stalled. */
  stalledAtMs: number | null = null;
  longestStallMs = 0;
  /** Called if `open` rejects, or the member stops by itself before a close. */
  onFailed: (error: Error) => void = () => {};
  #server: SimulatedServer | null = null;
  #opened: InstanceServer | null = null;
  #hasWarned = false;

  /** Creates a host. Its machine boots when the simulated time next advances. */
  constructor(name: string, instance: string, world: World) {
    this.name = name;
    this.instance = instance;
    this.address = { host: name, port: CLIENT_PORT };
    this.world = world;
    world.time.simulation.add(
      name,
      hostingNode((machine) => this.#boot(machine)),
    );
  }

  get member(): RunningMember | null {
    return this.#server?.member ?? null;
  }

  start(cluster: ReadonlyMap<string, Endpoint>): void {
    this.#log('starts');
    this.state = 'opening';
    this.#hasWarned = false;
    const { incarnation } = this;
    const onFailed = (error: Error) =>
      incarnation.environment.setTimer(0, () => {
        this.#log(`fails: ${error.message}`);
        if (this.state !== 'closing') this.onFailed(error);
      });
    const instance = {
      name: this.instance,
      cluster,
      advertised: this.address,
      stored: this.data,
      onWaiting: (reason: string) => this.#log(`waits: ${reason}`),
      onDifference: () => {},
      onUnfinishedHandover: () => {
        this.#hasWarned = true;
      },
      onFailed,
    };
    openInstance(instance, this.#runtime()).then((opened) => {
      if (incarnation.isCrashed) return;
      this.#log('is open');
      this.state = 'open';
      this.#opened = opened;
    }, onFailed);
  }

  async passesReadyz(): Promise<boolean> {
    if (this.state === 'stopped' || this.stalledAtMs !== null) return false;
    const response = await Promise.race([probe(this.member, READYZ), this.world.time.sleep(PROBE_TIMEOUT_MS)]);
    return response?.status === 200;
  }

  /**
   * Sends SIGTERM, and SIGKILL after the grace period. Until `open` has resolved, the service has no store to close.
   */
  async stop(graceMs: number): Promise<Exit> {
    let exit: Exit = 'killed';
    if (this.state === 'open' && graceMs > 0) {
      this.#log('closes');
      this.state = 'closing';
      const { random } = this.world;
      const delayMs = random.between(0, random.pick([0, 20, 500])); // the service first ends its own work
      const closed = this.incarnation.environment.sleep(delayMs).then(this.#opened.close);
      exit = await Promise.race([
        closed.then(() => (this.#hasWarned ? 'warned' : 'closed')),
        this.world.time.sleep(graceMs).then(() => 'killed'),
      ]);
    }
    this.#log(`exits: ${exit}`);
    this.kill(exit === 'killed' && this.world.random.chance(0.3));
    return exit;
  }

  /** Ends the process. The machine then refuses connections. With `isSilent`, peers notice only by their pings. */
  kill(isSilent = false): void {
    const { simulation } = this.world.time;
    this.#server?.kill(isSilent);
    this.#server = null;
    this.state = 'stopped';
    this.stalledAtMs = null;
    simulation.crash(this.name);
    simulation.restart(this.name);
  }

  /** Pauses the process for `ms`, like SIGSTOP followed by SIGCONT. */
  stall(ms: number): void {
    const { time, network } = this.world;
    this.#log(`stalls for ${Math.round(ms)} ms`);
    this.stalledAtMs = time.simulation.nowMs;
    this.longestStallMs = Math.max(this.longestStallMs, ms);
    time.simulation.pause(this.name, ms);
    this.incarnation.environment.setTimer(0, () => {
      this.stalledAtMs = null;
      network.redial();
    });
  }

  #boot(machine: HostingMachine): HostedCode {
    const { simulation, wake } = this.world.time;
    const incarnation = new Incarnation(this.name, machine.incarnation, simulation, wake);
    this.machine = machine;
    this.incarnation = incarnation;
    return {
      onOutput: (process, event) => {
        if (event.type !== 'external') incarnation.onOutput(process, event);
        else if (event.to === this.member?.name) this.#server.receive(event.from, event.message);
      },
      onCrash: () => incarnation.onCrash(),
    };
  }

  #runtime(): InstanceRuntime<InstanceServer> {
    const { incarnation } = this;
    const { clock, connections, environment } = incarnation;
    const dial = (at: string) => new SimulatedEndpoint(at, at.split(':')[0], incarnation);
    return {
      clock: environment,
      connect: (endpoints, timeoutMs = CALL_TIMEOUT_MS) =>
        clusterClient(new Members(endpoints, {}, () => new RemoteBackend(endpoints, dial, timeoutMs, clock))),
      servePlaceholder: async () => {
        serveGrpc(connections, createPlaceholderServices(environment).methods);
        return { close: async () => connections.closePort(CLIENT_PORT) };
      },
      startServer: async (options) => {
        await environment.sleep(this.world.random.between(5, 200)); // simulates the time to open the directory
        this.#server = new SimulatedServer({ ...options, directory: null }, this);
        this.member.subscribe({ onCoreEvent: () => this.#logMembership() });
        return this.#server;
      },
    };
  }

  #logMembership(): void {
    const { isLeader, learner } = this.member.core;
    if (isLeader)
      this.#log(`leads voters [${learner.membership.voters}] and learners [${learner.membership.learners}]`);
  }

  #log(what: string): void {
    this.world.log(`${this.name} (${this.data?.node ?? 'empty'}) ${what}`);
  }
}
