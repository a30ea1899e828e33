/** Reassembles the TCP connections of a run from its segments, and finds the messages in them. */
import type { NodeId } from '../../../kernel/address.ts';
import type { ControlSegment, Segment } from '../../../runtimes/programs/network/packet.ts';
import type { RunEvent } from '../run-record.ts';
import { type ParsedStream, parseHttp, type StreamMessage } from './http.ts';
import { contentOfBytes, type Transfer } from './transfer.ts';

/** The length that a stream had reached at an event. */
interface Progress {
  readonly length: number;
  readonly event: number;
}

/** One direction of a connection. */
class Stream {
  readonly from: NodeId;
  readonly to: NodeId;
  /** False once the receiver has reset the connection or lost it in a crash. It then discards what arrives. */
  isReceiving = true;
  readonly #chunks: Uint8Array[] = [];
  readonly #sent: Progress[] = [];
  /** The stream's received length over time. Counts only contiguous bytes. */
  readonly #received: Progress[] = [];
  #afterGap: Segment[] = [];
  /** The first transmission and the first arrival of each kind of control segment. */
  readonly #controls = new Map<ControlSegment['flag'], { readonly sentIn: number; receivedIn: number | null }>();

  constructor(from: NodeId, to: NodeId) {
    this.from = from;
    this.to = to;
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  onSend(segment: Segment | ControlSegment, event: number): void {
    if (segment.type === 'control') {
      if (!this.#controls.has(segment.flag)) this.#controls.set(segment.flag, { sentIn: event, receivedIn: null });
      return;
    }
    const length = lengthOf(this.#sent);
    if (segment.sequence > length || endOf(segment) <= length) return;
    this.#chunks.push(segment.bytes.subarray(length - segment.sequence));
    this.#sent.push({ length: endOf(segment), event });
  }

  onReceive(segment: Segment | ControlSegment, event: number): void {
    if (segment.type === 'control') {
      const control = this.#controls.get(segment.flag);
      if (control !== undefined) control.receivedIn ??= event;
      return;
    }
    if (!this.isReceiving) return;
    let length = lengthOf(this.#received);
    this.#afterGap.push(segment);
    if (segment.sequence > length) return;
    for (const each of this.#afterGap.sort((a, b) => a.sequence - b.sequence)) {
      if (each.sequence <= length) length = Math.max(length, endOf(each));
    }
    this.#afterGap = this.#afterGap.filter(({ sequence }) => sequence > length);
    this.#received.push({ length, event });
  }

  /** Returns the parsed messages, and after them each further write as a message of its own. */
  transfers({ messages, end: parsedEnd }: ParsedStream, bytes: Buffer): Transfer[] {
    const all: StreamMessage[] = [...messages];
    let start = parsedEnd;
    for (const { length: end } of this.#sent) {
      if (end <= start) continue;
      all.push({ ...contentOfBytes('tcp', bytes.subarray(start, end)), start, end, role: 'message' });
      start = end;
    }
    return all.map(({ start, end, ...message }) => ({
      ...message,
      from: this.from,
      to: this.to,
      sentIn: firstReaching(this.#sent, start + 1) ?? 0,
      receivedIn: firstReaching(this.#received, end),
    }));
  }

  /** Returns a control segment as a message, or nothing if the stream has none with this flag. */
  control(flag: ControlSegment['flag'], label: string, role: Transfer['role']): Transfer[] {
    const control = this.#controls.get(flag);
    const isError = flag === 'rst';
    return control
      ? [{ from: this.from, to: this.to, ...control, label, text: label, details: {}, role, isError }]
      : [];
  }
}

interface TcpConnection {
  readonly port: number;
  readonly client: Stream;
  readonly server: Stream;
}

export function tcpTransfers(events: readonly RunEvent[]): Transfer[] {
  const connections: TcpConnection[] = [];
  const streams = new Map<string, Stream>();
  /** The streams for which each machine has had a socket since its last boot. */
  const receivedBy = new Map<NodeId, Set<Stream>>();
  const streamOfSegment = new Map<object, Stream>();
  for (const [index, event] of events.entries()) {
    if (event.type === 'crash' || event.type === 'exit') {
      for (const stream of receivedBy.get(event.machine) ?? []) stream.isReceiving = false;
      receivedBy.delete(event.machine);
    }
    if (event.type !== 'send' && event.type !== 'receive') continue;
    const { packet, machine } = event;
    if (packet.type !== 'segment' && packet.type !== 'control') continue;
    if (event.type === 'receive') {
      streamOfSegment.get(packet)?.onReceive(packet, index);
      continue;
    }
    const local = `${machine}:${packet.fromPort}/${packet.connection}`;
    const remote = `${event.to}:${packet.toPort}/${packet.connection}`;
    let stream = streams.get(`${local} ${remote}`);
    if (stream === undefined && packet.type === 'control' && packet.flag === 'syn') {
      stream = new Stream(machine, event.to);
      const server = new Stream(event.to, machine);
      streams.set(`${local} ${remote}`, stream).set(`${remote} ${local}`, server);
      connections.push({ port: packet.toPort, client: stream, server });
    }
    const incoming = streams.get(`${remote} ${local}`);
    if (stream === undefined || incoming === undefined) continue;
    if (packet.type === 'control' && packet.flag === 'rst') incoming.isReceiving = false;
    receivedBy.set(machine, (receivedBy.get(machine) ?? new Set()).add(incoming));
    streamOfSegment.set(packet, stream);
    stream.onSend(packet, index);
  }
  return connections.flatMap((connection) => transfersOf(connection, events));
}

function transfersOf({ port, client, server }: TcpConnection, events: readonly RunEvent[]): Transfer[] {
  const [accepted] = server.control('synAck', 'accepted', 'response');
  if (accepted === undefined || accepted.receivedIn === null) {
    const requests = client.control('syn', `connect to port ${port}`, 'request');
    return paired(requests, accepted ? [accepted] : server.control('rst', 'refused', 'response'));
  }
  const clientBytes = client.bytes;
  const serverBytes = server.bytes;
  const [requests, responses] = parseHttp(clientBytes, serverBytes);
  const fromClient = client.transfers(requests, clientBytes);
  // A client that closes the connection while waiting has given up on the response. A client that half-closes it
  // together with its request has not.
  const [close] = client.control('fin', 'close', 'message');
  const hasGivenUp = close !== undefined && events[close.sentIn]?.atMs !== events[fromClient.at(-1)?.sentIn ?? 0]?.atMs;
  const fromServer = server.transfers(responses, serverBytes).map((transfer) => {
    const isLate = hasGivenUp && transfer.role === 'response' && (transfer.receivedIn ?? 0) > close.sentIn;
    return isLate ? { ...transfer, receivedIn: null } : transfer;
  });
  const transfers = paired(fromClient, fromServer);
  // Omit resets if every request got its response: the reset of an idle HTTP connection is irrelevant.
  if (transfers.every(isAnswered)) return transfers;
  return [...transfers, ...[client, server].flatMap((stream) => stream.control('rst', 'connection reset', 'message'))];
}

function isAnswered({ role, response }: Transfer): boolean {
  return role === 'response' || (response !== undefined && response.receivedIn !== null);
}

/** Pairs each request with its response. A server responds in the order of the requests. */
function paired(fromClient: readonly Transfer[], fromServer: readonly Transfer[]): Transfer[] {
  const responses = fromServer.filter(({ role }) => role === 'response');
  for (const [index, response] of responses.entries()) {
    const request = fromClient[index];
    if (request !== undefined) request.response = response;
  }
  return [...fromClient, ...fromServer];
}

function endOf({ sequence, bytes }: Segment): number {
  return sequence + bytes.length;
}

function lengthOf(progress: readonly Progress[]): number {
  return progress.at(-1)?.length ?? 0;
}

/** Returns the event at which a stream reached a length, or null if it never did. */
function firstReaching(progress: readonly Progress[], length: number): number | null {
  let low = 0;
  let high = progress.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((progress[middle]?.length ?? 0) < length) low = middle + 1;
    else high = middle;
  }
  return progress[low]?.event ?? null;
}
