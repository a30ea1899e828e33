import { isUtf8 } from 'node:buffer';
import type { NodeId } from '../../../kernel/address.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';

/** A human-readable description of a message. */
export interface Content {
  /** A few words for an arrow in a diagram: `POST /charges`, `200 OK`. */
  readonly label: string;
  /** One line: `POST /charges {"order":7}`, `200`. */
  readonly text: string;
  /** Further plain data for the trace, such as headers and a body. */
  readonly details: Readonly<Record<string, unknown>>;
  /** True for a response that reports a failure. */
  readonly isError?: boolean;
  readonly storeRequest?: StoreRequest;
  /** The store's decoded response. Absent for a failure, and for a read, whose response can be large. */
  readonly storeResponse?: StoreResponse;
}

/**
 * A message as programs see it, such as an HTTP request, whatever number of packets carried it. Positions are indexes
 * into the run's events.
 */
export interface Transfer extends Content {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly sentIn: number;
  /** Index of the event at which the message was received, or null if it never arrived in full. */
  readonly receivedIn: number | null;
  readonly role: 'request' | 'response' | 'message';
  /** True if one end is the embedded store of the machine, which is then both `from` and `to`. */
  readonly isEmbedded?: boolean;
  /** The response to a request, if one was sent. */
  response?: Transfer;
}

const LABEL_LENGTH_MAX = 40;
const TEXT_LENGTH_MAX = 70;
const DETAIL_LENGTH_MAX = 2_000;
const HEX_BYTES_MAX = 16;
/** Keeps parsed JSON within the depth that a trace allows. */
const JSON_CONTAINERS_MAX = 32;

export function shorten(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1).toWellFormed()}…`;
}

export function asLabel(text: string): string {
  return shorten(text, LABEL_LENGTH_MAX);
}

export function asDetail(text: string): string {
  return shorten(text, DETAIL_LENGTH_MAX);
}

/** Returns the start of the bytes as text if they are text, and otherwise in hex. */
export function previewBytes(bytes: Uint8Array, lengthMax: number = TEXT_LENGTH_MAX): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  // The record separator joins the messages of Socket.IO and of JSON text sequences (RFC 7464).
  const text = buffer.toString('utf8', 0, 4 * lengthMax).replaceAll('\x1e', '␞');
  if (isUtf8(buffer) && !/[^\P{Cc}\t\r\n]/u.test(text)) return shorten(text, lengthMax);
  const more = bytes.length > HEX_BYTES_MAX ? `… (${bytes.length} bytes)` : '';
  return `0x${buffer.toString('hex', 0, HEX_BYTES_MAX)}${more}`;
}

/** Describes bytes that have no known structure. */
export function contentOfBytes(kind: string, bytes: Uint8Array): Content {
  const text = `${kind} ${previewBytes(bytes)}`;
  return { label: asLabel(text), text, details: { data: dataOf(bytes) } };
}

/** Returns bytes for a trace. Small JSON is parsed if that loses nothing, so that it is shown without escaped quotes. */
export function dataOf(bytes: Uint8Array): unknown {
  const text = previewBytes(bytes, DETAIL_LENGTH_MAX);
  if (!/^[[{]/.test(text) || text.split(/[[{]/).length > JSON_CONTAINERS_MAX || text.includes('__proto__')) return text;
  try {
    const value: unknown = JSON.parse(text);
    return JSON.stringify(value) === text ? value : text;
  } catch {
    return text;
  }
}
