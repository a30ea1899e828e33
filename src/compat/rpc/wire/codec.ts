/**
 * The server's side of the message encoding of version 0.1. A message is its type and then its fields. Numbers are
 * varints, and text and bytes follow their length, as in Protocol Buffers but without field tags.
 */
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { NAME_BYTES_MAX } from '../../../rpc/message-codec.ts';
import type * as legacy from '../../protocols/request-reply/index.ts';

export type ToServer = legacy.Request | legacy.Acknowledge | legacy.Abandon | legacy.Exterminate;
export type ToClient = legacy.Reply | legacy.Refused;

const TYPE = { request: 1, reply: 2, refused: 3, acknowledge: 4, abandon: 5, exterminate: 6 } as const;
const RESULTS = ['done', 'rejected', 'failed', 'interrupted', 'sessionExpired', 'unavailable'] as const;
const REASONS = ['overloaded', 'staleServer', 'noSuchMethod', 'late', 'otherRule', 'longerSpan', 'underWay'] as const;
const RULES = ['nothing', 'persisted', 'silence', 'incarnations'] as const;

export function encodeResponse(response: ToClient): Uint8Array {
  const { type, id, server, stampMs, final } = response;
  const writer = new BinaryWriter().uint32(TYPE[type]).string(id.client).uint64(id.life).uint64(id.sequence);
  writer.uint64(server).uint64(stampMs).bool(final);
  if (type === 'refused') {
    return writer.uint32(REASONS.indexOf(response.reason)).uint64(Math.ceil(response.retryAfterMs)).finish();
  }
  const { result } = response;
  writer.uint32(RESULTS.indexOf(result.type));
  if ('body' in result) writer.bytes(result.body);
  if ('message' in result) writer.string(result.message);
  return writer.finish();
}

/** Returns null for malformed input, and for messages that only clients receive. */
export function decodeMessage(bytes: Uint8Array): ToServer | null {
  const reader = new BinaryReader(bytes);
  try {
    const message = readMessage(reader);
    return reader.pos === reader.len ? message : null;
  } catch {
    return null; // catches everything, because BinaryReader throws plain Errors for malformed input
  }
}

function readMessage(reader: BinaryReader): ToServer | null {
  switch (reader.uint32()) {
    case TYPE.request:
      return readRequest(reader);
    case TYPE.acknowledge:
      return { type: 'acknowledge', ...readClient(reader), acknowledged: readCount(reader) };
    case TYPE.abandon:
      return { type: 'abandon', id: readId(reader) };
    case TYPE.exterminate:
      return { type: 'exterminate', ...readClient(reader) };
    default:
      return null;
  }
}

function readRequest(reader: BinaryReader): legacy.Request | null {
  const id = readId(reader);
  const server = readCount(reader);
  // Bit 0 asks the server to deduplicate retries of this call. The higher bits encode the client's `afterCrash` option,
  // which says how a restarted server treats retries.
  const flags = reader.uint32();
  const afterCrash = RULES[flags >> 1];
  if (afterCrash === undefined) return null;
  return {
    type: 'request',
    id,
    server,
    filtered: (flags & 1) !== 0,
    afterCrash,
    spanMs: readCount(reader),
    session: readCount(reader),
    acknowledged: readCount(reader),
    patienceMs: readPatienceMs(reader),
    stampMs: readCount(reader),
    sinceStampMs: readCount(reader),
    method: reader.string(),
    metadata: readMetadata(reader),
    body: new Uint8Array(reader.bytes()), // copy: a view would keep the whole datagram in memory
  };
}

function readId(reader: BinaryReader): legacy.CallId {
  return { ...readClient(reader), sequence: readCount(reader) };
}

function readClient(reader: BinaryReader): Pick<legacy.CallId, 'client' | 'life'> {
  const client = reader.string();
  if (Buffer.byteLength(client) > NAME_BYTES_MAX)
    throw new RangeError(`malformed message: the client's name is longer than ${NAME_BYTES_MAX} bytes`);
  return { client, life: readCount(reader) };
}

/** Reads the caller's timeout, which is encoded as the time plus 1, or 0 for no timeout. */
function readPatienceMs(reader: BinaryReader): number {
  const field = readCount(reader);
  return field === 0 ? Number.POSITIVE_INFINITY : field - 1;
}

function readMetadata(reader: BinaryReader): legacy.Metadata {
  const metadata: Record<string, string> = {};
  for (let left = readCount(reader); left > 0; left -= 1) {
    const name = reader.string();
    if (name === '__proto__') throw new RangeError('malformed request: __proto__ is not allowed as a metadata key');
    metadata[name] = reader.string();
  }
  return metadata;
}

function readCount(reader: BinaryReader): number {
  const count = Number(reader.uint64());
  if (!Number.isSafeInteger(count))
    throw new RangeError(`malformed message: an integer field must be below 2^53: got ${count}`);
  return count;
}
