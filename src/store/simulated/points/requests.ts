/**
 * Turns a machine's requests to other machines into fault points. Requests are detected from packets, so this works for
 * any protocol.
 *
 * A request is the data that the machine writes at one instant to a TCP connection that it has opened, or a UDP
 * datagram. Its reply is the next data that comes back.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import type { Datagram, NetworkPacket, Segment } from '../../../runtimes/programs/network/packet.ts';
import { titleOfRequest } from '../report/http.ts';
import { contentOfBytes } from '../report/transfer.ts';
import {
  cut,
  DROP_ALL,
  neverAnswer,
  type Route,
  SILENCE_MS,
  sendAfterPause,
  sendLate,
  transmitWhenDue,
  type Wire,
} from './connection-faults.ts';
import { type DeliveredCall, HOLD_MS, type TrackCall, type TrackedCall, UNTIL_RESUMED_MS } from './tracked-call.ts';

type FaultyCall = Exclude<TrackedCall, DeliveredCall>;

/** A TCP connection that this machine has opened, or a pair of UDP ports. */
interface Channel extends Route {
  /** Offsets of the next new byte in each direction. Data before them is a retransmission. */
  sent: number;
  received: number;
  /** Start time of the latest request that awaits a reply, or null. */
  requestAtMs: number | null;
  readonly awaiting: DeliveredCall[];
}

export class RequestTracker {
  readonly #wire: Wire;
  readonly #track: TrackCall;
  readonly #channels = new Map<string, Channel>();

  constructor(wire: Wire, track: TrackCall) {
    this.#wire = wire;
    this.#track = track;
  }

  /** Inspects an outgoing packet, and returns whether it may be sent. */
  onSend(to: NodeId, packet: NetworkPacket): boolean {
    if (to === this.#wire.host.name) return true;
    const key = keyOf(to, packet.fromPort, packet.toPort, packet);
    const opens = packet.type === 'datagram' || (packet.type === 'control' && packet.flag === 'syn');
    if (opens && !this.#channels.has(key))
      this.#channels.set(key, {
        wire: this.#wire,
        peer: to,
        filter: null,
        sent: 0,
        received: 0,
        requestAtMs: null,
        awaiting: [],
      });
    const channel = this.#channels.get(key);
    if (channel === undefined) return true;
    if (channel.filter !== null) return channel.filter.onSend(packet);
    return packet.type === 'control' || this.#onData(channel, packet);
  }

  /** Inspects an incoming packet, and returns whether it may be delivered. */
  onReceive(from: NodeId, packet: NetworkPacket): boolean {
    const channel = this.#channels.get(keyOf(from, packet.toPort, packet.fromPort, packet));
    if (channel === undefined) return true;
    if (channel.filter !== null) return channel.filter.onReceive(packet);
    if (packet.type === 'control') return true;
    if (packet.type === 'segment') {
      if (packet.sequence < channel.received) return true;
      channel.received = packet.sequence + packet.bytes.length;
    }
    channel.requestAtMs = null;
    const outcomes = channel.awaiting.splice(0).map((call) => call.onReply());
    if (outcomes.every((outcome) => outcome === 'deliver')) return true;
    const deliver = (): void => this.#wire.deliver(from, packet);
    if (outcomes.includes('pause')) this.#wire.host.setTimer(UNTIL_RESUMED_MS, deliver);
    else if (outcomes.includes('hold')) this.#wire.host.setTimer(HOLD_MS, deliver);
    else if (packet.type === 'segment') cut(channel, packet.connection);
    return false;
  }

  /** Tracks outgoing data as a request, and returns whether it may be sent. */
  #onData(channel: Channel, packet: Segment | Datagram): boolean {
    const nowMs = this.#wire.host.now();
    const isTcp = packet.type === 'segment';
    if (isTcp) {
      if (packet.sequence < channel.sent) return true;
      channel.sent = packet.sequence + packet.bytes.length;
      if (channel.requestAtMs === nowMs) return true;
    }
    const call = this.#track(() => ({
      text: titleOfRequest(packet.bytes) ?? contentOfBytes(isTcp ? 'tcp' : 'udp', packet.bytes).text,
      to: channel.peer,
      timeoutMs: isTcp ? SILENCE_MS : 0,
      canHang: isTcp,
    }));
    if (call.request === 'deliver') {
      channel.requestAtMs = nowMs;
      channel.awaiting.push(call);
      return true;
    }
    if (isTcp) strikeSegment(channel, packet, call);
    else strikeDatagram(channel, packet, call);
    return false;
  }
}

function strikeSegment(route: Route, segment: Segment, call: FaultyCall): void {
  switch (call.request) {
    case 'crash':
      route.filter = DROP_ALL;
      return;
    case 'lose':
      return cut(route, segment.connection);
    case 'pause':
      return sendAfterPause(route, segment);
    case 'delay':
      return sendLate(route, segment, call);
    case 'ignore':
      return neverAnswer(route, segment, call);
    default:
      return call satisfies never;
  }
}

function strikeDatagram(route: Route, datagram: Datagram, call: FaultyCall): void {
  const { wire, peer } = route;
  assert(call.request !== 'ignore', 'a datagram that is never answered is a lost datagram');
  switch (call.request) {
    case 'crash':
      route.filter = DROP_ALL;
      return;
    case 'lose':
      return;
    case 'pause':
      return void wire.host.setTimer(UNTIL_RESUMED_MS, () => wire.transmit(peer, datagram));
    case 'delay':
      return transmitWhenDue(call, (current) => current.transmit(peer, datagram));
    default:
      return call satisfies never;
  }
}

function keyOf(peer: NodeId, localPort: number, remotePort: number, packet: NetworkPacket): string {
  return `${peer} ${localPort} ${remotePort} ${packet.type === 'datagram' ? 'udp' : packet.connection}`;
}
