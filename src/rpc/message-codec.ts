import { encode } from '../kernel/data/encode.ts';
import { isCount } from '../kernel/data/plain.ts';
import { isObject } from '../kernel/is-object.ts';
import { isBytes } from '../kernel/realms.ts';
import type * as protocol from '../protocols/request-reply/protocol.ts';

type Message = protocol.RequestReplyMessage;

/** Maximum size of a client's name, which the server stores with each cached call. */
export const NAME_BYTES_MAX = 256;

/** Enum values are encoded as their index in these lists, which decodes several times faster than a string. */
const TYPES = ['request', 'reply', 'stale', 'abandon', 'exterminate'] as const satisfies Message['type'][];
const SEMANTICS = ['maybe', 'atLeastOnce', 'atMostOnce', 'exactlyOnce'] as const satisfies protocol.Semantics[];
const RESULTS = ['done', 'rejected', 'failed', 'unavailable', 'interrupted', 'overloaded', 'sessionExpired'] as const;

/** Serializes a message as the array `[type, ...fields]`, with the kernel's binary `encode`. */
export function encodeMessage(message: Message): Uint8Array {
  return encode(toArray(message));
}

function toArray(message: Message): readonly unknown[] {
  const type = TYPES.indexOf(message.type);
  if (message.type === 'exterminate') return [type, message.client, message.life];
  const { client, life, sequence } = message.id;
  switch (message.type) {
    case 'request': {
      const { server, session, acknowledged, method, body, metadata, patienceMs, spanMs } = message;
      const semantics = SEMANTICS.indexOf(message.semantics);
      const stamp = message.stamp && [message.stamp.atMs, message.stamp.heldMs];
      const head = [type, client, life, sequence, server, semantics, session, acknowledged] as const;
      return [...head, method, body, metadata, patienceMs, spanMs, stamp];
    }
    case 'reply': {
      const { server, stampMs, final, result } = message;
      return [
        type,
        client,
        life,
        sequence,
        server,
        stampMs,
        final,
        RESULTS.indexOf(result.type),
        resultPayload(result),
      ];
    }
    case 'stale':
      return [type, client, life, sequence, message.server, message.stampMs];
    case 'abandon':
      return [type, client, life, sequence];
    default:
      return message satisfies never;
  }
}

function resultPayload(result: protocol.Result): unknown {
  if (result.type === 'done') return result.body;
  if (result.type === 'overloaded') return result.retryAfterMs;
  return 'message' in result ? result.message : null;
}

/** Converts a decoded array to a message. Returns null if it is malformed. */
export function parseMessage(array: readonly unknown[]): Message | null {
  const type = enumAt(array[0], TYPES);
  const [, client, life, sequence, server] = array;
  if (!isName(client) || !isCount(life)) return null;
  if (type === 'exterminate') return array.length === 3 ? { type, client, life } : null;
  if (!isCount(sequence)) return null;
  const id = { client, life, sequence };
  if (type === 'abandon') return array.length === 4 ? { type, id } : null;
  if (!isCount(server)) return null;
  if (type === 'request') return parseRequest(id, server, array);
  const [, , , , , stampMs, final, resultType, payload] = array;
  if (!isTime(stampMs)) return null;
  if (type === 'stale') return array.length === 6 ? { type, id, server, stampMs } : null;
  const result = parseResult(enumAt(resultType, RESULTS), payload);
  if (type !== 'reply' || array.length !== 9 || typeof final !== 'boolean' || result === null) return null;
  return { type, id, server, stampMs, result, final };
}

function parseRequest(id: protocol.CallId, server: number, array: readonly unknown[]): protocol.Request | null {
  const [, , , , , index, session, acknowledged, method, body, metadata, patienceMs, spanMs, stamped] = array;
  const semantics = enumAt(index, SEMANTICS);
  const stamp = parseStamp(stamped);
  const isRequest =
    array.length === 14 &&
    semantics !== undefined &&
    isCount(session) &&
    isCount(acknowledged) &&
    typeof method === 'string' &&
    isBytes(body) &&
    isMetadata(metadata) &&
    isTime(patienceMs) &&
    isTime(spanMs) &&
    stamp !== undefined;
  if (!isRequest) return null;
  const call = { semantics, session, acknowledged, method, body, metadata, patienceMs, spanMs, stamp };
  return { type: 'request', id, server, ...call };
}

/**
 * Parses the server timestamp that a request echoes. Returns null if the request has none, and undefined if it is
 * malformed.
 */
function parseStamp(value: unknown): protocol.Stamp | null | undefined {
  if (value === null) return null;
  const [atMs, heldMs, ...more] = Array.isArray(value) ? value : [];
  return isTime(atMs) && isTime(heldMs) && more.length === 0 ? { atMs, heldMs } : undefined;
}

function parseResult(type: protocol.Result['type'] | undefined, payload: unknown): protocol.Result | null {
  switch (type) {
    case 'done':
      return isBytes(payload) ? { type, body: payload } : null;
    case 'rejected':
    case 'failed':
    case 'unavailable':
    case 'interrupted':
      return typeof payload === 'string' ? { type, message: payload } : null;
    case 'overloaded':
      return isCount(payload) ? { type, retryAfterMs: payload } : null;
    case 'sessionExpired':
      return payload === null ? { type } : null;
    default:
      return null;
  }
}

function enumAt<const Word extends string>(index: unknown, words: readonly Word[]): Word | undefined {
  return typeof index === 'number' ? words[index] : undefined;
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && Buffer.byteLength(value) <= NAME_BYTES_MAX;
}

/** Whether a value is a non-negative number of milliseconds. Infinity is valid, and means no timeout. */
function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= 0;
}

function isMetadata(value: unknown): value is protocol.Metadata {
  const isPlain = isObject(value) && Object.getPrototypeOf(value) === Object.prototype;
  return isPlain && Object.values(value).every((text) => typeof text === 'string');
}
