import type { Random } from '../../../kernel/random.ts';
import { addressAt, type Endpoint, isBroadcast, isLoopback, isMulticast } from './addresses.ts';
import type { ControlSegment, Datagram, NetworkPacket, Segment } from './packet.ts';
import { type Binding, PortTable } from './ports.ts';
import { TcpConnection, type TcpRoute } from './tcp.ts';

/** Linux's `ip_local_port_range`. */
const EPHEMERAL_PORT_MIN = 32_768;
const EPHEMERAL_PORT_COUNT = 28_232;
/** First port number for Unix sockets, which are modeled as TCP listeners on ports that no program can dial. */
export const UNIX_PORT_MIN = 65_536;

/** What a network stack needs from its machine. After a crash no timer fires and no packet is sent. */
export interface NetworkHost {
  readonly name: string;
  readonly random: Random;
  /** The names of all machines, in the order in which they were added. */
  machines(): readonly string[];
  now(): number;
  /** Returns a function that cancels the timer. */
  setTimer(delayMs: number, callback: () => void): () => void;
  /** Sends a packet, which faults may lose, delay, duplicate or reorder. `to` may be this machine. */
  transmit(to: string, packet: NetworkPacket): void;
}

export interface Listener extends Binding {
  /** Called inside the simulator when a handshake completes. */
  onConnection(connection: TcpConnection): void;
}

export interface DatagramReceiver extends Binding {
  /** Called inside the simulator. */
  onDatagram(from: Endpoint, datagram: Datagram): void;
}

function keyOf(peer: string, localPort: number, remotePort: number, id: number): string {
  return `${peer}/${localPort}/${remotePort}/${id}`;
}

/** The TCP and UDP of a machine's kernel, from a boot until the next crash. It outlives the machine's program. */
export class NetworkStack {
  readonly host: NetworkHost;
  readonly listeners: PortTable<Listener> = new PortTable();
  readonly receivers: PortTable<DatagramReceiver> = new PortTable();
  readonly #connections = new Map<string, TcpConnection>();
  /** Position of the last ephemeral port in its range. Null until one is needed. */
  #ephemeralOffset: number | null = null;
  #unixPortCount = 0;

  constructor(host: NetworkHost) {
    this.host = host;
  }

  /** This machine's address on the simulated network. */
  get address(): string {
    return this.addressOf(this.host.name);
  }

  addressOf(machine: string): string {
    return addressAt(this.host.machines().indexOf(machine));
  }

  machineAt(address: string): string | undefined {
    if (isLoopback(address)) return this.host.name;
    return this.host.machines().find((_, index) => addressAt(index) === address);
  }

  /** Whether a socket of this machine can be bound to an address. */
  isLocal(address: string): boolean {
    return address === '::' || address === '0.0.0.0' || this.machineAt(address) === this.host.name;
  }

  /** Returns the address that packets from `machine` to `toAddress` come from. */
  sourceAddress(machine: string, toAddress: string): string {
    if (!isLoopback(toAddress)) return this.addressOf(machine);
    return toAddress === '::1' ? toAddress : '127.0.0.1';
  }

  ephemeralPort(): number {
    for (;;) {
      this.#ephemeralOffset ??= this.host.random.integer(EPHEMERAL_PORT_COUNT);
      this.#ephemeralOffset = (this.#ephemeralOffset + 1) % EPHEMERAL_PORT_COUNT;
      const port = EPHEMERAL_PORT_MIN + this.#ephemeralOffset;
      const hasPort = (binding: Binding): boolean => binding.port === port;
      if (this.listeners.find(hasPort) === undefined && this.receivers.find(hasPort) === undefined) return port;
    }
  }

  unixPort(): number {
    this.#unixPortCount += 1;
    return UNIX_PORT_MIN + this.#unixPortCount;
  }

  connect(peer: string, local: Endpoint, remote: Endpoint): TcpConnection {
    return this.#open({ peer, id: this.host.random.next(), local, remote }, 'synSent');
  }

  /** Resets all connections with another machine, or only the one with the given id. */
  disconnect(peer: string, id?: number): void {
    for (const connection of this.#connections.values()) {
      const { route } = connection;
      if (route.peer === peer && (id === undefined || route.id === id)) connection.break();
    }
  }

  /** Sends a datagram. Returns false if no machine has the address. */
  send(datagram: Datagram): boolean {
    const { toAddress } = datagram;
    if (isBroadcast(toAddress) || isMulticast(toAddress)) {
      for (const machine of this.host.machines()) this.host.transmit(machine, datagram);
      return true;
    }
    const machine = this.machineAt(toAddress);
    if (machine !== undefined) this.host.transmit(machine, datagram);
    return machine !== undefined;
  }

  receive(from: string, packet: NetworkPacket): void {
    if (packet.type === 'datagram') return this.#onDatagram(from, packet);
    const connection = this.#connections.get(keyOf(from, packet.toPort, packet.fromPort, packet.connection));
    if (connection === undefined) this.#onUnknownConnection(from, packet);
    else connection.receive(packet);
  }

  /** Delivers a datagram. One sent to a closed port is dropped, and its sender gets no error. */
  #onDatagram(from: string, datagram: Datagram): void {
    const { toAddress } = datagram;
    const source = { address: this.sourceAddress(from, toAddress), port: datagram.fromPort };
    const receivers = this.receivers.matching(toAddress, datagram.toPort);
    const isForAll = isBroadcast(toAddress) || isMulticast(toAddress);
    for (const receiver of isForAll ? receivers : receivers.slice(-1)) receiver.onDatagram(source, datagram);
  }

  #onUnknownConnection(from: string, packet: Segment | ControlSegment): void {
    if (packet.type === 'control') {
      if (packet.flag === 'rst' || (packet.flag === 'ack' && !packet.isProbe)) return;
      if (packet.toAddress !== undefined && this.#answerSyn(from, packet, packet.toAddress)) return;
    }
    this.host.transmit(from, {
      type: 'control',
      flag: 'rst',
      fromPort: packet.toPort,
      toPort: packet.fromPort,
      connection: packet.connection,
      acknowledged: 0,
      windowEnd: 0,
      sequence: 0,
    });
  }

  /** Handles a `syn` by opening a connection. Returns false if nothing listens on the port. */
  #answerSyn(peer: string, syn: ControlSegment, address: string): boolean {
    const findListener = (): Listener | undefined => this.listeners.matching(address, syn.toPort)[0];
    if (findListener() === undefined) return false;
    const local = { address, port: syn.toPort };
    const remote = { address: this.sourceAddress(peer, address), port: syn.fromPort };
    const connection = this.#open({ peer, id: syn.connection, local, remote }, 'synReceived');
    connection.onChange = () => {
      connection.onChange = () => undefined;
      const listener = findListener();
      if (connection.state === 'established' && listener !== undefined) listener.onConnection(connection);
      else connection.reset();
    };
    return true;
  }

  #open(route: TcpRoute, state: 'synSent' | 'synReceived'): TcpConnection {
    const key = keyOf(route.peer, route.local.port, route.remote.port, route.id);
    const connection = new TcpConnection(this.host, route, state, () => this.#connections.delete(key));
    this.#connections.set(key, connection);
    return connection;
  }
}
