/**
 * Makes a machine's requests to other machines fault points. They are found in its packets, so any protocol has them.
 *
 * A request is what the machine writes at one moment to a TCP connection that it has opened, or a UDP datagram. Its
 * reply is the next data that comes back.
 */
import type { NodeId } from '../../../kernel/address.ts';
import type { Datagram, NetworkPacket, Segment } from '../../../runtimes/programs/network/packet.ts';
import type { ProgramHost } from '../../../runtimes/programs/program.ts';
import { titleOfRequest } from '../report/http.ts';
import { contentOfBytes } from '../report/transfer.ts';
import type { TrackCall, TrackedCall } from './calls.ts';

/** A connection that loses a request or a reply is silent for this long, and then reset. So a caller needs no timeout. */
const SILENCE_MS = 7_000;

/** A TCP connection that this machine has opened, or a pair of UDP ports. */
interface Channel {
  /** Offsets of the next new byte in each direction. What lies before them is a retransmission. */
  sent: number;
  received: number;
  /** When the latest request that awaits a reply began. */
  requestAtMs: number | null;
  readonly awaiting: TrackedCall[];
  /** Whether all packets are dropped, in both directions. */
  isCut: boolean;
}

export class RequestTracker {
  readonly #host: ProgramHost;
  readonly #track: TrackCall;
  readonly #channels = new Map<string, Channel>();

  constructor(host: ProgramHost, track: TrackCall) {
    this.#host = host;
    this.#track = track;
  }

  /** Returns whether the packet may leave. */
  onSend(to: NodeId, packet: NetworkPacket): boolean {
    if (to === this.#host.name) return true;
    const key = keyOf(to, packet.fromPort, packet.toPort, packet);
    const opens = packet.type === 'datagram' || (packet.type === 'control' && packet.flag === 'syn');
    if (opens && !this.#channels.has(key))
      this.#channels.set(key, { sent: 0, received: 0, requestAtMs: null, awaiting: [], isCut: false });
    const channel = this.#channels.get(key);
    if (channel === undefined) return true;
    if (channel.isCut) return false;
    return packet.type === 'control' || this.#onData(channel, to, packet);
  }

  /** Returns whether the packet may arrive. */
  onReceive(from: NodeId, packet: NetworkPacket): boolean {
    const channel = this.#channels.get(keyOf(from, packet.toPort, packet.fromPort, packet));
    if (channel === undefined) return true;
    if (channel.isCut || packet.type === 'control') return !channel.isCut;
    if (packet.type === 'segment') {
      if (packet.sequence < channel.received) return true;
      channel.received = packet.sequence + packet.bytes.length;
    }
    channel.requestAtMs = null;
    const outcomes = channel.awaiting.splice(0).map((call) => call.onReply());
    if (outcomes.every((outcome) => outcome === 'deliver')) return true;
    if (packet.type === 'segment') this.#cut(channel, from, packet.connection);
    return false;
  }

  /** Returns whether the data may leave. */
  #onData(channel: Channel, to: NodeId, packet: Segment | Datagram): boolean {
    const isTcp = packet.type === 'segment';
    if (isTcp) {
      if (packet.sequence < channel.sent) return true;
      channel.sent = packet.sequence + packet.bytes.length;
      if (channel.requestAtMs === this.#host.now()) return true;
    }
    const call = this.#track(() => ({
      text: titleOfRequest(packet.bytes) ?? contentOfBytes(isTcp ? 'tcp' : 'udp', packet.bytes).text,
      to,
      timeoutMs: isTcp ? SILENCE_MS : 0,
    }));
    switch (call.request) {
      case 'deliver':
        channel.requestAtMs = this.#host.now();
        channel.awaiting.push(call);
        return true;
      case 'crash':
        channel.isCut = true;
        return false;
      case 'lose':
        if (isTcp) this.#cut(channel, to, packet.connection);
        return false;
      default:
        return call.request satisfies never;
    }
  }

  #cut(channel: Channel, peer: NodeId, connection: number): void {
    channel.isCut = true;
    this.#host.setTimer(SILENCE_MS, () => {
      channel.isCut = false;
      this.#host.network.disconnect(peer, connection);
    });
  }
}

function keyOf(peer: NodeId, localPort: number, remotePort: number, packet: NetworkPacket): string {
  return `${peer} ${localPort} ${remotePort} ${packet.type === 'datagram' ? 'udp' : packet.connection}`;
}
