import type { ServiceError } from '@grpc/grpc-js';
import { isError } from '../../../kernel/realms.ts';
import { type CallFailure, fromTrailers } from '../../api/calls/outcome-trailers.ts';
import { failureFromText } from '../../api/calls/status-texts.ts';

export type { CallFailure };

type Status = Pick<ServiceError, 'code' | 'details'> & Partial<Pick<ServiceError, 'metadata'>>;

/** How grpc-js reports Node's ERR_HTTP2_OUT_OF_STREAMS. It passes on the text of that error, but not its code. */
const OUT_OF_STREAM_IDS =
  'Received RST_STREAM with code 2 triggered by internal client error: No stream ID is available';
/** How grpc-js reports a call for which it has opened no stream. */
const NO_STREAM = [OUT_OF_STREAM_IDS, 'Failed to start HTTP/2 stream ', 'No connection established'];
/**
 * How grpc-js reports REFUSED_STREAM (code 7) after it has sent the request, and while it is sending it: in a RST_STREAM
 * frame, or in a GOAWAY frame.
 */
const STREAM_REFUSED = [
  'Stream refused by server',
  'Write error: Stream closed with error code NGHTTP2_REFUSED_STREAM',
  'Write error: Session closed with error code 7',
];

/** Whether a call got no stream, because its connection has used all stream ids. */
export function isOutOfStreamIds(error: Status): boolean {
  return isLocal(error) && error.details.startsWith(OUT_OF_STREAM_IDS);
}

/**
 * Whether a call should be resent at once, on the channel's next connection.
 *
 * A call that got no stream has never left this process. REFUSED_STREAM should also prove that a call was not processed
 * (RFC 9113, 8.7), but HAProxy sends it for forwarded requests too, and grpc-js does not show whether a GOAWAY covered
 * the stream.
 */
export function isResendable(error: Status, isIdempotent: boolean): boolean {
  const { details } = error;
  if (!isLocal(error)) return false;
  return NO_STREAM.some((text) => details.startsWith(text)) || (isIdempotent && STREAM_REFUSED.includes(details));
}

/**
 * Whether this process's grpc-js created the status. A proxy built on grpc-js uses the same texts, but its status
 * arrives with headers.
 */
function isLocal({ metadata }: Status): boolean {
  return Object.keys(metadata?.getMap() ?? {}).length === 0;
}

export function isServiceError(error: unknown): error is ServiceError {
  return isError(error) && 'details' in error;
}

/**
 * Classifies a gRPC error by its trailers. Errors from etcd, older members and grpc-js have none, and are classified by
 * their text.
 * @param requestBytes  the size of the call's request
 */
export function toCallFailure({ code, details, metadata }: Status, requestBytes?: number): CallFailure {
  // Strip the empty "Resolution note:" that grpc-js appends to some texts.
  const text = details.replace(/\s*Resolution note:\s*$/, '') || `gRPC status ${code} without a message`;
  return fromTrailers((name) => metadata?.get(name)[0]?.toString(), text) ?? failureFromText(code, text, requestBytes);
}
