// Generated from proto/store/purge.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { BYTES, message, method, read, type Codec, type Method, write } from './codec.ts';
import { Empty } from './header_pb.ts';

export interface PurgeRequest {
  /** Chosen at random by the client. */
  readonly id: string;
  /** 0 for the latest revision. */
  readonly revision: number;
}
export const PurgeRequest: Codec<PurgeRequest> = message(
  () => ({ id: read.text(1), revision: read.whole(2) }),
  (m) => { write.whole(2, m.revision); write.text(1, m.id); },
);

export const PurgeState = ['unknown', 'running', 'ended'] as const;
export type PurgeState = (typeof PurgeState)[number];

export interface PurgeStatus {
  readonly state: PurgeState;
  readonly revision: number;
  readonly boundaries: readonly Uint8Array[];
  /** Empty if the purge has succeeded. */
  readonly failures: readonly PurgeFailure[];
}
export const PurgeStatus: Codec<PurgeStatus> = message(() => ({
  state: read.name(1, PurgeState, 'state'), revision: read.whole(2), boundaries: read.list(3, BYTES),
  failures: read.list(4, PurgeFailure)
}), (m) => {
  write.list(4, PurgeFailure, m.failures); write.list(3, BYTES, m.boundaries); write.whole(2, m.revision);
  write.name(1, PurgeState, m.state, 'state');
});

/** A member that a purge could not clean. */
export interface PurgeFailure { readonly member: string; readonly reason: string }
export const PurgeFailure: Codec<PurgeFailure> = message(
  () => ({ member: read.text(1), reason: read.text(2) }),
  (m) => { write.text(2, m.reason); write.text(1, m.member); },
);

export const purgeService = {
  start: method('/coterie.Purge/Start', PurgeRequest, Empty) as Method<PurgeRequest, Empty>,
  poll: method('/coterie.Purge/Poll', PurgeRequest, PurgeStatus) as Method<PurgeRequest, PurgeStatus>,
};
