import type { ServiceError } from '@grpc/grpc-js';
import { type CallFailure, fromTrailers } from '../../api/calls/outcome-trailers.ts';
import { failureFromText } from '../../api/calls/status-texts.ts';

export type { CallFailure };

type Status = Pick<ServiceError, 'code' | 'details'> & Partial<Pick<ServiceError, 'metadata'>>;

/**
 * Classifies a gRPC error by its trailers. Errors from etcd, older members and grpc-js have none, and are classified by
 * their text.
 */
export function toCallFailure({ code, details, metadata }: Status): CallFailure {
  // grpc-js ends some texts with a label that has nothing after it.
  const text = details.replace(/\s*Resolution note:\s*$/, '') || `gRPC status ${code} without a message`;
  return fromTrailers((name) => metadata?.get(name)[0]?.toString(), text) ?? failureFromText(code, text);
}
