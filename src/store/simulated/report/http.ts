/** Finds the HTTP/1 messages (RFC 9112) and WebSocket frames (RFC 6455) in one direction of a TCP connection. */
import {
  asDetail,
  asLabel,
  type Content,
  contentOfBytes,
  dataOf,
  previewBytes,
  shorten,
  type Transfer,
} from './transfer.ts';

/** A message in the bytes from `start` up to `end` of a stream. */
export interface StreamMessage extends Content {
  readonly start: number;
  readonly end: number;
  readonly role: Transfer['role'];
}

export interface ParsedStream {
  readonly messages: readonly StreamMessage[];
  /** Offset of the first byte that could not be parsed. */
  readonly end: number;
}

interface Head {
  readonly line: string;
  /** Header values by lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
  readonly end: number;
}

interface Body {
  /** The data, in the chunks in which it was sent. */
  readonly parts: readonly { readonly start: number; readonly end: number }[];
  readonly end: number;
  readonly isComplete: boolean;
}

const REQUEST_LINE = /^([A-Z-]+ \S+) HTTP\/1\.[01]$/;
const STATUS_LINE = /^HTTP\/1\.[01] ((\d{3})(?: .*)?)$/;
const TARGET_LENGTH_MAX = 80;

/** Parses what a client and a server have sent. Streams that are not HTTP yield no messages. */
export function parseHttp(client: Buffer, server: Buffer): readonly [client: ParsedStream, server: ParsedStream] {
  const requests: StreamMessage[] = [];
  const responses: StreamMessage[] = [];
  let clientEnd = 0;
  let serverEnd = 0;
  for (;;) {
    const request = readHead(client, clientEnd);
    const target = request && REQUEST_LINE.exec(request.line)?.[1];
    if (!request || !target) break;
    const requestBody = readBody(client, request, 0);
    const title = shorten(target, TARGET_LENGTH_MAX);
    requests.push({ ...describe(client, request, requestBody, title, title), start: clientEnd, role: 'request' });
    clientEnd = requestBody.end;

    const response = readResponse(server, serverEnd, target);
    if (response === null) continue;
    responses.push(...response.messages);
    serverEnd = response.end;
    if (response.upgrade === 'websocket') {
      return [withFrames(client, requests, clientEnd), withFrames(server, responses, serverEnd)];
    }
    if (response.upgrade !== null) break;
  }
  return [
    { messages: requests, end: clientEnd },
    { messages: responses, end: serverEnd },
  ];
}

/** Returns the method and target if the bytes begin with an HTTP request, and otherwise null. */
export function titleOfRequest(bytes: Uint8Array): string | null {
  const head = readHead(Buffer.from(bytes), 0);
  const target = head && REQUEST_LINE.exec(head.line)?.[1];
  return target ? shorten(target, TARGET_LENGTH_MAX) : null;
}

/**
 * Parses an HTTP response. `upgrade` is the protocol that the connection carries afterwards, or null if it stays HTTP.
 */
function readResponse(
  bytes: Buffer,
  start: number,
  target: string,
): (ParsedStream & { readonly upgrade: string | null }) | null {
  const head = readHead(bytes, start);
  const [, title, status] = (head && STATUS_LINE.exec(head.line)) ?? [];
  if (!head || title === undefined || status === undefined) return null;
  if (status.startsWith('1') && status !== '101') return readResponse(bytes, head.end, target);
  const isTunnel = target.startsWith('CONNECT ') && status.startsWith('2');
  const upgrade = status === '101' || isTunnel ? (head.headers.get('upgrade')?.toLowerCase() ?? '') : null;
  const noBody: Body = { parts: [], end: head.end, isComplete: true };
  const hasBody = upgrade === null && !target.startsWith('HEAD ') && status !== '204' && status !== '304';
  const body = hasBody ? readBody(bytes, head, bytes.length - head.end) : noBody;
  // Server-sent events arrive over a long time, so each is a message of its own.
  const isEventStream = head.headers.get('content-type')?.startsWith('text/event-stream') === true;
  const events = (isEventStream ? body.parts : []).map(
    (part): StreamMessage => ({
      ...contentOfBytes('event', bytes.subarray(part.start, part.end)),
      ...part,
      role: 'message',
    }),
  );
  const content = describe(bytes, head, isEventStream ? noBody : body, title, status);
  return {
    messages: [{ ...content, start, role: 'response', isError: status >= '500' }, ...events],
    end: body.end,
    upgrade,
  };
}

function readHead(bytes: Buffer, start: number): Head | null {
  const end = bytes.indexOf('\r\n\r\n', start);
  if (end === -1) return null;
  const [line = '', ...fields] = bytes.toString('latin1', start, end).split('\r\n');
  const headers = new Map<string, string>();
  for (const field of fields) {
    const colon = field.indexOf(':');
    const name = field.slice(0, colon).toLowerCase();
    const value = field.slice(colon + 1).trim();
    if (name === '__proto__') continue; // a trace cannot hold this field
    headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value);
  }
  return { line, headers, end: end + 4 };
}

/** @param defaultLength  the body's length if the headers give none */
function readBody(bytes: Buffer, { headers, end: start }: Head, defaultLength: number): Body {
  if (/chunked/i.test(headers.get('transfer-encoding') ?? '')) return readChunks(bytes, start);
  const declared = headers.get('content-length') ?? '';
  const length = /^\d+$/.test(declared) ? Number(declared) : defaultLength;
  const end = Math.min(start + length, bytes.length);
  return { parts: end > start ? [{ start, end }] : [], end, isComplete: end === start + length };
}

function readChunks(bytes: Buffer, from: number): Body {
  const parts: { start: number; end: number }[] = [];
  for (let at = from; at < bytes.length;) {
    const lineEnd = bytes.indexOf('\r\n', at);
    const size = Number.parseInt(bytes.toString('latin1', at, lineEnd), 16);
    if (!(size >= 0)) break;
    if (size === 0) {
      const trailersEnd = bytes.indexOf('\r\n\r\n', lineEnd);
      if (trailersEnd === -1) break;
      return { parts, end: trailersEnd + 4, isComplete: true };
    }
    const start = lineEnd + 2;
    parts.push({ start, end: Math.min(start + size, bytes.length) });
    at = start + size + 2;
  }
  return { parts, end: bytes.length, isComplete: false };
}

function describe(bytes: Buffer, head: Head, body: Body, title: string, lead: string): Content & { end: number } {
  const data = Buffer.concat(body.parts.map(({ start, end }) => bytes.subarray(start, end)));
  const headers = Object.fromEntries(Array.from(head.headers, ([name, value]) => [name, asDetail(value)]));
  const label = asLabel(title);
  return {
    label,
    text: [lead, previewBytes(data), body.isComplete ? '' : '(incomplete)'].filter(Boolean).join(' '),
    details: {
      ...(data.length > 0 && { body: dataOf(data) }),
      ...(!body.isComplete && { incomplete: true }),
      ...(label !== title && { line: asDetail(head.line) }),
      headers,
    },
    end: body.end,
  };
}

const Opcode = { close: 8, ping: 9, pong: 10 } as const;
const COMPRESSED_BIT = 0x40;
const MASKED_BIT = 0x80;

/** Appends the WebSocket frames that follow the handshake, except for pings and pongs. */
function withFrames(bytes: Buffer, handshake: readonly StreamMessage[], from: number): ParsedStream {
  const messages = [...handshake];
  let start = from;
  for (let frame = readFrame(bytes, start); frame !== null; frame = readFrame(bytes, start)) {
    const { flags, payload, end } = frame;
    const opcode = flags & 0x0f;
    if (opcode !== Opcode.ping && opcode !== Opcode.pong) {
      const content =
        opcode === Opcode.close
          ? contentOfBytes('ws close', Buffer.from(payload.length < 2 ? '' : String(payload.readUInt16BE())))
          : contentOfBytes(flags & COMPRESSED_BIT ? 'ws compressed' : 'ws', payload);
      messages.push({ ...content, start, end, role: 'message' });
    }
    start = end;
  }
  return { messages, end: start };
}

function readFrame(bytes: Buffer, start: number): { flags: number; payload: Buffer; end: number } | null {
  if (start + 2 > bytes.length) return null;
  const second = bytes.readUInt8(start + 1);
  const shortLength = second & ~MASKED_BIT;
  const maskStart = start + 2 + (shortLength === 127 ? 8 : shortLength === 126 ? 2 : 0);
  const payloadStart = maskStart + (second & MASKED_BIT ? 4 : 0);
  if (payloadStart > bytes.length) return null;
  let end = payloadStart + shortLength;
  if (shortLength === 126) end = payloadStart + bytes.readUInt16BE(start + 2);
  if (shortLength === 127) end = payloadStart + Number(bytes.readBigUInt64BE(start + 2));
  if (end > bytes.length) return null;
  const mask = bytes.subarray(maskStart, payloadStart);
  const payload = Buffer.from(bytes.subarray(payloadStart, end).map((byte, index) => byte ^ (mask[index % 4] ?? 0)));
  return { flags: bytes.readUInt8(start), payload, end };
}
