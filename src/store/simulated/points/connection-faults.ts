/** Applies a fault point's fault to the packets of one TCP connection, at the machine that opened it. */
import type { NodeId } from '../../../kernel/address.ts';
import type { ControlSegment, NetworkPacket, Segment } from '../../../runtimes/programs/network/packet.ts';
import type { ProgramHost } from '../../../runtimes/programs/program.ts';
import { titleOfRequest } from '../report/http.ts';
import { type LateCall, UNTIL_RESUMED_MS, type UnansweredCall } from './tracked-call.ts';

/**
 * A connection that loses a request or a reply is silent for this long, and is then reset, so that a caller without a
 * timeout does not hang.
 */
export const SILENCE_MS = 7_000;
/** Time that a server gets to process a delayed request, before it learns that the caller has disconnected. */
const LATE_CLOSE_MS = 1_000;
/** How long the test waits for a caller to time out. Less than the five minutes after which `fetch` gives up. */
const TIMEOUT_MS_MAX = 120_000;
const TIMEOUT_CHECK_MS = 1_000;
/** Data that a caller sends within this time counts as part of the same unanswered request. */
const REQUEST_MS = 1;

/** A machine's raw network access, which bypasses the fault points. */
export interface Wire {
  readonly host: ProgramHost;
  transmit(to: NodeId, packet: NetworkPacket): void;
  deliver(from: NodeId, packet: NetworkPacket): void;
}

/** Filters a connection's packets. Both methods return whether the packet may pass. */
export interface PacketFilter {
  onSend(packet: NetworkPacket): boolean;
  onReceive(packet: NetworkPacket): boolean;
}

/** A TCP connection, or a pair of UDP ports. */
export interface Route {
  readonly wire: Wire;
  readonly peer: NodeId;
  /** The filter that applies the current fault, or null if there is no fault. */
  filter: PacketFilter | null;
}

export const DROP_ALL: PacketFilter = { onSend: () => false, onReceive: () => false };

/** Drops all packets, and then resets the connection. */
export function cut(route: Route, connection: number): void {
  const { host } = route.wire;
  route.filter = DROP_ALL;
  host.setTimer(SILENCE_MS, () => {
    route.filter = null;
    host.network.disconnect(route.peer, connection);
  });
}

/** Holds a request, and sends it when the machine's pause has ended. */
export function sendAfterPause(route: Route, request: Segment): void {
  const { wire, peer } = route;
  const held = new HeldRequest(request, { isSilent: false });
  const release = (): void => {
    if (held.isHttp && held.hasServerClosed) {
      route.filter = DROP_ALL;
      wire.host.network.disconnect(peer, request.connection);
      return held.sendOnNewConnection(wire.host, peer);
    }
    route.filter = null;
    for (const packet of held.packets) wire.transmit(peer, packet);
  };
  route.filter = held;
  // Use a second timer, so that the packets that arrived during the pause are handled first.
  wire.host.setTimer(UNTIL_RESUMED_MS, () => wire.host.setTimer(0, release));
}

/**
 * Delays a request like a proxy that resets the caller's connection, but later still forwards what the caller sent, in
 * order.
 */
export function sendLate(route: Route, request: Segment, call: LateCall): void {
  const { wire, peer } = route;
  const held = new HeldRequest(request, { isSilent: true });
  const resetAtMs = wire.host.now() + SILENCE_MS;
  route.filter = held;
  wire.host.setTimer(SILENCE_MS, () => wire.host.network.disconnect(peer, request.connection));
  transmitWhenDue(call, (current) => {
    // After a reboot, nothing is known about the server's end of the connection.
    if (held.isHttp && (held.hasServerClosed || current !== wire)) return held.sendOnNewConnection(current.host, peer);
    for (const packet of held.packets) if (packet.type === 'segment') current.transmit(peer, packet);
    // The caller must get no reply, however early its request arrives.
    current.host.setTimer(Math.max(0, resetAtMs - current.host.now()) + LATE_CLOSE_MS, () => {
      route.filter = null;
      for (const packet of held.packets) if (packet.type === 'control') current.transmit(peer, packet);
    });
  });
}

/**
 * Transmits a delayed request when it is due. If its machine is down by then, the request never arrives, and is not
 * counted as tried.
 */
export function transmitWhenDue(call: LateCall, transmit: (current: Wire) => void): void {
  call.whenDue(({ isCrashed, wire }) => {
    if (isCrashed) return;
    call.onArrival();
    transmit(wire);
  });
}

/**
 * Acts as a server that hangs: its kernel acknowledges every packet, but the request is never served. A caller that
 * writes again, or closes, is not stuck. Its connection is then reset, because a stream cannot skip one request.
 */
export function neverAnswer(route: Route, request: Segment, call: UnansweredCall): void {
  const { host } = route.wire;
  const sentAtMs = host.now();
  let received = request.sequence;
  const onSend = (packet: NetworkPacket): false => {
    if (packet.type === 'datagram') return false;
    const isReset = packet.type === 'control' && packet.flag === 'rst';
    const end = endOf(packet);
    if (isReset || (end > received && host.now() > sentAtMs + REQUEST_MS)) {
      call.prolong(SILENCE_MS);
      cut(route, request.connection);
    } else {
      received = Math.max(received, end);
      host.setTimer(0, () => host.network.receive(route.peer, acknowledgement(request, received)));
    }
    return false;
  };
  const filter = { onSend, onReceive: () => false };
  const waitForTimeout = (): void => {
    if (route.filter !== filter || host.now() > sentAtMs + TIMEOUT_MS_MAX) return;
    call.prolong(TIMEOUT_CHECK_MS);
    host.setTimer(TIMEOUT_CHECK_MS, waitForTimeout);
  };
  route.filter = filter;
  onSend(request);
  waitForTimeout();
}

/** Returns the offset after a packet's data or `fin`, or 0 if it has neither. */
function endOf(packet: Segment | ControlSegment): number {
  if (packet.type === 'segment') return packet.sequence + packet.bytes.length;
  return packet.flag === 'fin' ? packet.sequence + 1 : 0;
}

function acknowledgement({ fromPort, toPort, connection, acceptance }: Segment, acknowledged: number): ControlSegment {
  const header = { fromPort: toPort, toPort: fromPort, connection, acceptance, acknowledged, windowEnd: acknowledged };
  return { type: 'control', flag: 'ack', sequence: 0, ...header };
}

/** Buffers a request and whatever follows it on its connection, ignoring retransmissions. */
class HeldRequest implements PacketFilter {
  readonly packets: (Segment | ControlSegment)[];
  readonly isHttp: boolean;
  hasServerClosed = false;
  readonly #port: number;
  /** Whether the server's packets are dropped. */
  readonly #isSilent: boolean;
  #end: number;

  constructor(request: Segment, { isSilent }: { readonly isSilent: boolean }) {
    this.packets = [request];
    this.isHttp = titleOfRequest(request.bytes) !== null;
    this.#port = request.toPort;
    this.#isSilent = isSilent;
    this.#end = endOf(request);
  }

  onSend(packet: NetworkPacket): boolean {
    if (packet.type === 'datagram') return false;
    if (endOf(packet) > this.#end || (packet.type === 'control' && packet.flag === 'rst')) this.packets.push(packet);
    this.#end = Math.max(this.#end, endOf(packet));
    return false;
  }

  onReceive(packet: NetworkPacket): boolean {
    this.hasServerClosed ||= packet.type === 'control' && (packet.flag === 'fin' || packet.flag === 'rst');
    return !this.#isSilent;
  }

  /**
   * Forwards the held HTTP/1 request on a new connection, as a proxy would. An HTTP server closes an idle connection
   * within seconds, which would otherwise hide the fault.
   */
  sendOnNewConnection({ network }: ProgramHost, peer: NodeId): void {
    const local = { address: network.address, port: network.ephemeralPort() };
    const connection = network.connect(peer, local, { address: network.addressOf(peer), port: this.#port });
    let unsent: Uint8Array = Buffer.concat(
      this.packets.flatMap((packet) => (packet.type === 'segment' ? [packet.bytes] : [])),
    );
    connection.onChange = () => {
      if (connection.state !== 'established') return;
      unsent = unsent.subarray(connection.write(unsent));
      if (connection.readableBytes > 0 || connection.hasPeerFinished) connection.close();
    };
  }
}
