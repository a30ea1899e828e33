import type { ServiceError } from '@grpc/grpc-js';
import { isError } from '../../../kernel/realms.ts';
import { type CallFailure, fromTrailers } from '../../api/calls/outcome-trailers.ts';
import { failureFromText } from '../../api/calls/status-texts.ts';

export type { CallFailure };

type Status = Pick<ServiceError, 'code' | 'details'> & Partial<Pick<ServiceError, 'metadata'>>;

/** How grpc-js reports Node's ERR_HTTP2_OUT_OF_STREAMS. It passes on the text of that error, but not its code. */
const OUT_OF_STREAM_IDS =
  '13 INTERNAL: Received RST_STREAM with code 2 triggered by internal client error: No stream ID is available';

/** Whether a call got no stream, because its connection has used all stream ids. Nothing of that call was sent. */
export function isOutOfStreamIds(error: unknown): boolean {
  return isError(error) && error.message.startsWith(OUT_OF_STREAM_IDS);
}

/** How grpc-js reports HTTP/2's REFUSED_STREAM, and a request for which Node opened no stream. */
const STREAM_REFUSED = /^(14 UNAVAILABLE: Stream refused by server$|13 INTERNAL: Failed to start HTTP\/2 stream )/;

/**
 * Whether the connection did not take a call, so that nothing of it was processed (RFC 9113, 8.7). A proxy refuses the
 * calls that cross its GOAWAY. A dropped connection proves no such thing.
 *
 * If a GOAWAY itself had the code REFUSED_STREAM, Node would report that for all open streams, and grpc-js gives no way
 * to tell. That code is meant for single streams, and grpc-js's own retries rely on this too.
 */
export function isStreamRefused(error: unknown): boolean {
  return isOutOfStreamIds(error) || (isError(error) && STREAM_REFUSED.test(error.message));
}

/**
 * Classifies a gRPC error by its trailers. Errors from etcd, older members and grpc-js have none, and are classified by
 * their text.
 */
export function toCallFailure({ code, details, metadata }: Status): CallFailure {
  // grpc-js ends some texts with a label that has nothing after it.
  const text = details.replace(/\s*Resolution note:\s*$/, '') || `gRPC status ${code} without a message`;
  return fromTrailers((name) => metadata?.get(name)[0]?.toString(), text) ?? failureFromText(code, text);
}
