/** Quorum sizes, and the validation of the proofs that replicas pass on (sections 4.3 and 4.4 of the paper). */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import {
  digestOf,
  hasValidSignature,
  INITIAL_CHECKPOINT,
  type NewView,
  type PrePrepare,
  type PreparedCertificate,
  type Request,
  type Signed,
  type StableCheckpoint,
  signRequest,
  type ViewChange,
} from './messages.ts';

export interface Group {
  readonly replicas: readonly Address[];
  /** Null if requests are authentic by assumption. */
  readonly clients: readonly Address[] | null;
  readonly quorum: number;
}

/** The paper's f. Throws a RangeError if the group is too small to tolerate a faulty replica. */
export function faultyMaxOf(replicas: readonly Address[]): number {
  if (replicas.length < 4 || new Set(replicas).size !== replicas.length) {
    throw new RangeError(`PBFT needs 3f + 1 distinct replicas, so at least 4: got [${replicas.join(', ')}]`);
  }
  return Math.floor((replicas.length - 1) / 3);
}

/** Any two quorums share f + 1 replicas, and so a correct one. Of 3f + 1 replicas, a quorum is 2f + 1. */
export function quorumOf(replicas: readonly Address[]): number {
  return Math.floor((replicas.length + faultyMaxOf(replicas)) / 2) + 1;
}

export function primaryOf(replicas: readonly Address[], view: number): Address {
  const primary = replicas.at(view % replicas.length);
  assert(primary !== undefined, () => `view ${view} has no primary`);
  return primary;
}

export function isAuthentic({ replicas }: Group, message: Signed): boolean {
  return replicas.includes(message.from) && hasValidSignature(message);
}

/** The null request belongs to no client, and needs no signature. */
export function isAuthenticRequest({ clients }: Group, request: Request | null): boolean {
  if (clients === null || request === null) return true;
  return clients.includes(request.client) && request.signature === signRequest(request).signature;
}

function isSignedByQuorum(group: Group, messages: readonly Signed[]): boolean {
  const signers = new Set(messages.map(({ from }) => from));
  return signers.size >= group.quorum && messages.every((message) => isAuthentic(group, message));
}

export function isValidCheckpoint(group: Group, { state, proof }: StableCheckpoint): boolean {
  const digest = hashHex(state);
  return state.length === 0 || (proof.every((each) => each.digest === digest) && isSignedByQuorum(group, proof));
}

function isValidCertificate(group: Group, { prePrepare, prepares }: PreparedCertificate): boolean {
  const { from, view, sequence, request } = prePrepare;
  return (
    from === primaryOf(group.replicas, view) &&
    isAuthenticRequest(group, request) &&
    prepares.every((vote) => vote.view === view && vote.sequence === sequence && vote.digest === digestOf(request)) &&
    isSignedByQuorum(group, [prePrepare, ...prepares])
  );
}

export function isValidViewChange(group: Group, { view, stable, certificates }: ViewChange): boolean {
  return (
    isValidCheckpoint(group, stable) &&
    certificates.every((each) => each.prePrepare.view < view && isValidCertificate(group, each))
  );
}

/** A backup repeats the primary's computation of the pre-prepares, and accepts only the same result. */
export function isValidNewView(group: Group, { from, view, viewChanges, prePrepares }: NewView): boolean {
  const isJustified =
    from === primaryOf(group.replicas, view) &&
    isSignedByQuorum(group, viewChanges) &&
    viewChanges.every((change) => change.view === view && isValidViewChange(group, change));
  if (!isJustified) return false;
  const expected = requestsToCarryOver(viewChanges).map(({ sequence, request }) => [from, view, sequence, request]);
  const actual = prePrepares.map((each) => [each.from, each.view, each.sequence, each.request]);
  return hashHex(actual) === hashHex(expected) && prePrepares.every(hasValidSignature);
}

/** The checkpoint at the paper's min-s. */
export function latestCheckpoint(viewChanges: readonly ViewChange[]): StableCheckpoint {
  return viewChanges.reduce(
    (latest, { stable }) => (stable.state.length > latest.state.length ? stable : latest),
    INITIAL_CHECKPOINT,
  );
}

/**
 * The contents of the paper's set O: for each sequence number from min-s + 1 to max-s, the request that was prepared in
 * the highest view, or else the null request. A committed request was prepared by f + 1 correct replicas, and one of
 * them is in every quorum, so it keeps its sequence number.
 */
export function requestsToCarryOver(
  viewChanges: readonly ViewChange[],
): { readonly sequence: number; readonly request: Request | null }[] {
  const highest = new Map<number, PrePrepare>();
  for (const { prePrepare } of viewChanges.flatMap(({ certificates }) => certificates)) {
    if (prePrepare.view > (highest.get(prePrepare.sequence)?.view ?? -1)) highest.set(prePrepare.sequence, prePrepare);
  }
  const first = latestCheckpoint(viewChanges).state.length + 1;
  const last = Math.max(first - 1, ...highest.keys());
  return Array.from({ length: last - first + 1 }, (_, offset) => ({
    sequence: first + offset,
    request: highest.get(first + offset)?.request ?? null,
  }));
}
