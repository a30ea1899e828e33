/** The real member and its services on a simulated directory. `server/start.ts` does the same on a real machine. */
import { type Address, address, nodeOf, processOf } from '../../../src/kernel/address.ts';
import { EMPTY_HISTORY, withNewIncarnation } from '../../../src/runtimes/host/directory/incarnations.ts';
import { Lifecycle } from '../../../src/store/server/lifecycle.ts';
import { RunningMember } from '../../../src/store/server/member/member.ts';
import { defineMemberNode } from '../../../src/store/server/member/node-definition.ts';
import type { MemberOptions } from '../../../src/store/server/member/options.ts';
import { CLIENT_PORT } from '../../../src/store/simulated/connection.ts';
import { SimulatedDirectory } from '../../../src/store/simulated/embedded/directory.ts';
import type { PeerMessage } from '../../../src/store/simulated/embedded/member.ts';
import { IO } from '../../../src/store/simulated/machine.ts';
import { memberNode, serveClients } from '../../../src/store/simulated/member.ts';
import type { Host } from './host.ts';
import type { Credentials, PeerPort } from './peer-network.ts';

export interface Data extends Credentials {
  readonly directory: SimulatedDirectory;
}

export class SimulatedServer {
  readonly member: RunningMember;
  readonly #host: Host;
  readonly #directory: SimulatedDirectory;
  readonly #port: PeerPort;

  constructor(options: MemberOptions, host: Host) {
    const { name, joins } = options;
    const { network, time } = host.world;
    const { environment } = host.incarnation;
    const definition = defineMemberNode(options, joins !== undefined);
    host.data ??= {
      node: name,
      clusterId: joins ?? '',
      history: EMPTY_HISTORY,
      lastSeen: new Map(),
      directory: new SimulatedDirectory(name, definition, host.machine, false),
    };
    // the incarnation's name is random, but it is only compared, so the run stays deterministic
    host.data.history = withNewIncarnation(host.data.history, 0);
    const lifecycle = new Lifecycle(name, (error) => {
      this.member.onFailure(error);
      options.onFailed(error);
    });
    this.#host = host;
    this.#directory = host.data.directory;
    this.#port = {
      host,
      options,
      stored: host.data,
      startedAtMs: time.simulation.nowMs,
      connections: new Map(),
      lostAtMs: new Map(),
      peers: new Map(),
      removed: new Set(),
      onRefused: (code, reason) => lifecycle.fail(Object.assign(new Error(reason), { code })),
    };
    this.#directory.open(definition, {
      onLogWritten: () => {},
      onOutput: (process, output) => {
        time.wake();
        this.member?.onOutput(process, output);
      },
      onSend: (from, to, message) => {
        if (nodeOf(to) === name) this.receive(from, { type: 'message', to, message });
        else this.#send(from, nodeOf(to), { type: 'message', to, message });
      },
    });
    this.member = new RunningMember(options, { node: this.#createNode(), lifecycle, environment, disk: null });
    this.member.reachabilityOf = (peer) => network.reachability(this.#port, peer);
    serveClients(this.member, host.incarnation, CLIENT_PORT);
    network.listen(this.#port);
  }

  readonly close = async (): Promise<void> => {
    await this.member.transferLeadership();
    this.#host.incarnation.connections.closePort(CLIENT_PORT);
    await this.member.close();
  };

  /** Ends the process. The operating system closes its connections, unless `isSilent`. */
  kill(isSilent: boolean): void {
    this.#directory.close();
    if (!isSilent)
      for (const peer of this.#port.connections.keys()) this.#send(address(this.member.name), peer, { type: 'closed' });
    this.#host.world.network.close(this.#port, isSilent);
  }

  receive(from: Address, received: PeerMessage): void {
    if (received.type === 'closed') return this.member.onDisconnected(nodeOf(from));
    const process = processOf(received.to);
    if (this.#directory.node.residents.has(process)) return this.#directory.deliver(process, received.message, from);
    this.#host.world.time.wake();
    this.member?.onExternalMessage(process, from, received.message);
  }

  #send(from: Address, peer: string, message: PeerMessage): void {
    const { machine } = this.#host;
    const target = this.#port.connections.get(peer)?.host.name;
    if (target === undefined) return;
    machine.send(machine.node.residents.get(IO), address(target, IO), { type: 'external', to: peer, from, message });
  }

  #createNode() {
    return Object.assign(memberNode(this.#directory), {
      identify: (clusterId: string) => {
        this.#port.stored.clusterId = clusterId;
      },
      setPeers: (peers: PeerPort['peers'], removed: PeerPort['removed']) => {
        Object.assign(this.#port, { peers, removed });
        this.#host.world.network.redial();
      },
    });
  }
}
