import type { Address } from '../../kernel/address.ts';
import { hashHex } from '../../kernel/data/hash.ts';

/** The paper's ⟨REQUEST, o, t, c⟩: `text` is the operation, and `number` the client's timestamp. */
export interface Request {
  readonly client: Address;
  readonly number: number;
  readonly text: string;
  /** The client's signature. Absent if requests are authentic by assumption: see `Options.clients`. */
  readonly signature?: string;
}

export interface Signed {
  readonly from: Address;
  readonly signature: string;
}

/** The primary of `view` assigns a sequence number. A null request fills a gap after a view change. */
export interface PrePrepare extends Signed {
  readonly type: 'pre-prepare';
  readonly view: number;
  readonly sequence: number;
  readonly request: Request | null;
}

export interface Vote extends Signed {
  readonly type: 'prepare' | 'commit';
  readonly view: number;
  readonly sequence: number;
  readonly digest: string;
}

/** The sender's service state had this digest after executing `sequence`. */
export interface Checkpoint extends Signed {
  readonly type: 'checkpoint';
  readonly sequence: number;
  readonly digest: string;
}

/** Proof that a request was prepared: its pre-prepare, and matching prepares from 2f backups. */
export interface PreparedCertificate {
  readonly type: 'prepared';
  readonly prePrepare: PrePrepare;
  readonly prepares: readonly Vote[];
}

/** A service state, and 2f + 1 checkpoint messages that prove it correct. Its sequence number is `state.length`. */
export interface StableCheckpoint {
  readonly type: 'stable-checkpoint';
  readonly state: readonly string[];
  readonly proof: readonly Checkpoint[];
}

/** The paper's ⟨VIEW-CHANGE, v + 1, n, C, P, i⟩. */
export interface ViewChange extends Signed {
  readonly type: 'view-change';
  readonly view: number;
  readonly stable: StableCheckpoint;
  readonly certificates: readonly PreparedCertificate[];
}

/** The paper's ⟨NEW-VIEW, v + 1, V, O⟩. */
export interface NewView extends Signed {
  readonly type: 'new-view';
  readonly view: number;
  readonly viewChanges: readonly ViewChange[];
  readonly prePrepares: readonly PrePrepare[];
}

/** Tells a peer how far the sender is, so that the peer can retransmit what the sender lacks. */
export interface Status {
  readonly type: 'status';
  readonly view: number;
  readonly isChanging: boolean;
  readonly lowWatermark: number;
  /** Sequence numbers that the sender has committed in `view`. */
  readonly committed: readonly number[];
  readonly wantsStatus: boolean;
}

export interface Reply {
  readonly type: 'reply';
  readonly view: number;
  readonly number: number;
  readonly result: string;
}

export type Message =
  | { readonly type: 'request'; readonly request: Request }
  | PrePrepare
  | Vote
  | Reply
  | Checkpoint
  | StableCheckpoint
  | ViewChange
  | NewView
  | Status;

export const NULL_DIGEST = 'null';

export const INITIAL_CHECKPOINT: StableCheckpoint = { type: 'stable-checkpoint', state: [], proof: [] };

/** A request's digest is its own text, such as `ann 1 tea`, which keeps traces readable. */
export function digestOf(request: Request | null): string {
  return request === null ? NULL_DIGEST : `${request.client} ${request.number} ${request.text}`;
}

/** Models a signature. The signer's address stands for its private key, so a process may pass only its own address. */
export function sign<const Body extends object>(signer: Address, body: Body): Body & Signed {
  return { ...body, from: signer, signature: hashHex([signer, body]) };
}

export function signRequest(request: Request): Request {
  return { ...request, signature: hashHex([request.client, digestOf(request)]) };
}

export function hasValidSignature({ from, signature, ...body }: Signed): boolean {
  return signature === hashHex([from, body]);
}
