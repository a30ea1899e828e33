/**
 * What the paper requires of the proofs that a correct replica holds. Signatures, digests, quorums and primaries are
 * defined again here, so that a bug in the replica's validation is not also in its specification.
 */
import type { Address } from '../../kernel/address.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import type {
  NewView,
  PrePrepare,
  PreparedCertificate,
  Request,
  Signed,
  StableCheckpoint,
  ViewChange,
} from './messages.ts';

type Replicas = readonly Address[];

export const nameOf = (request: Request | null): string =>
  request === null ? 'null' : `${request.client} ${request.number} ${request.text}`;

export const faultsTolerated = (replicas: Replicas): number => Math.ceil(replicas.length / 3) - 1;

/** The smallest size at which any two sets of replicas share f + 1. */
export const quorumSize = (replicas: Replicas): number =>
  Math.ceil((replicas.length + faultsTolerated(replicas) + 1) / 2);

export const leaderOf = (replicas: Replicas, view: number): Address | undefined => replicas[view % replicas.length];

/** Messages that have passed `isSigned`. Messages are immutable, so the result cannot change. */
const signedMessages = new WeakSet<Signed>();

export function isSigned(replicas: Replicas, message: Signed): boolean {
  if (signedMessages.has(message)) return true;
  const { from, signature, ...body } = message;
  if (!replicas.includes(from) || signature !== hashHex([from, body])) return false;
  signedMessages.add(message);
  return true;
}

export function isSignedByClient(clients: readonly Address[], request: Request): boolean {
  return clients.includes(request.client) && request.signature === hashHex([request.client, nameOf(request)]);
}

function firstFlaw<T>(items: readonly T[], flawOf: (item: T) => string | null): string | null {
  return items.map(flawOf).find((flaw) => flaw !== null) ?? null;
}

function flawOfQuorum(replicas: Replicas, messages: readonly (Signed & { readonly type: string })[]): string | null {
  const forged = messages.find((message) => !isSigned(replicas, message));
  if (forged !== undefined) return `a ${forged.type} that ${forged.from} did not sign`;
  const signers = [...new Set(messages.map(({ from }) => from))];
  return signers.length < quorumSize(replicas) ? `a proof that is signed by only [${signers.join(', ')}]` : null;
}

function flawOfCertificate(replicas: Replicas, { prePrepare, prepares }: PreparedCertificate): string | null {
  const { type, from, view, sequence, request } = prePrepare;
  if (type !== 'pre-prepare' || from !== leaderOf(replicas, view))
    return `a certificate with a ${type} of ${from} as the pre-prepare of view ${view}`;
  const other = prepares.find(
    (vote) =>
      vote.type !== 'prepare' || vote.view !== view || vote.sequence !== sequence || vote.digest !== nameOf(request),
  );
  if (other === undefined) return flawOfQuorum(replicas, [prePrepare, ...prepares]);
  return `a certificate for '${nameOf(request)}' (view ${view}, sequence number ${sequence}) that counts a ${other.type} for '${other.digest}' (view ${other.view}, sequence number ${other.sequence})`;
}

function flawOfCheckpoint(replicas: Replicas, { state, proof }: StableCheckpoint): string | null {
  if (state.length === 0) return null;
  const digest = hashHex(state);
  const other = proof.find((each) => each.type !== 'checkpoint' || each.digest !== digest);
  if (other === undefined) return flawOfQuorum(replicas, proof);
  return `a stable checkpoint that counts a ${other.type} of ${other.from} for another state`;
}

function flawOfViewChange(replicas: Replicas, { view, stable, certificates }: ViewChange): string | null {
  if (!Number.isInteger(view)) return `a view-change for view ${view}`;
  const late = certificates.find(({ prePrepare }) => !(prePrepare.view < view));
  if (late !== undefined) return `a view-change for view ${view} with a certificate from view ${late.prePrepare.view}`;
  return flawOfCheckpoint(replicas, stable) ?? firstFlaw(certificates, (each) => flawOfCertificate(replicas, each));
}

function flawOfNewView(replicas: Replicas, newView: NewView): string | null {
  const { from, view, viewChanges, prePrepares } = newView;
  if (from !== leaderOf(replicas, view) || !isSigned(replicas, newView))
    return `a new-view that the primary of view ${view} did not sign`;
  const other = viewChanges.find((change) => change.type !== 'view-change' || change.view !== view);
  if (other !== undefined) return `a new-view for view ${view} that counts a ${other.type} for view ${other.view}`;
  const foreign = prePrepares.find((each) => each.type !== 'pre-prepare' || each.from !== from || each.view !== view);
  if (foreign !== undefined)
    return `a new-view for view ${view} with a ${foreign.type} of ${foreign.from} for view ${foreign.view}`;
  return flawOfQuorum(replicas, viewChanges) ?? firstFlaw(viewChanges, (change) => flawOfViewChange(replicas, change));
}

/** Section 4.4: from min-s + 1 to max-s, the request that was prepared in the highest view, or else the null request. */
export function flawOfProposals({ view, viewChanges, prePrepares }: NewView, lowWatermark: number): string | null {
  const prepared: PrePrepare[] = viewChanges
    .flatMap(({ certificates }) => certificates.map(({ prePrepare }) => prePrepare))
    .sort((a, b) => b.view - a.view);
  const minS = Math.max(...viewChanges.map(({ stable }) => stable.state.length));
  if (lowWatermark < minS) return `enters view ${view} without its checkpoint at sequence number ${minS}`;
  const maxS = Math.max(minS, ...prepared.map(({ sequence }) => sequence));
  for (let sequence = minS + 1; sequence <= maxS; sequence += 1) {
    const expected = nameOf(prepared.find((each) => each.sequence === sequence)?.request ?? null);
    const proposal = prePrepares.findLast((each) => each.sequence === sequence);
    if (proposal === undefined || nameOf(proposal.request) !== expected)
      return `enters view ${view} without '${expected}' at sequence number ${sequence}`;
  }
  const extra = prePrepares.find(({ sequence }) => !(sequence > minS && sequence <= maxS));
  return extra === undefined ? null : `enters view ${view} with an unjustified sequence number ${extra.sequence}`;
}

type Proof = PreparedCertificate | StableCheckpoint | ViewChange | NewView;

const validProofs = new WeakSet<Proof>();

/** Returns null if the proof is valid, or else names the part that is not. */
export function flawOfProof(replicas: Replicas, proof: Proof): string | null {
  if (validProofs.has(proof)) return null;
  const flaw = examine(replicas, proof);
  if (flaw === null) validProofs.add(proof);
  return flaw;
}

function examine(replicas: Replicas, proof: Proof): string | null {
  switch (proof.type) {
    case 'prepared':
      return flawOfCertificate(replicas, proof);
    case 'stable-checkpoint':
      return flawOfCheckpoint(replicas, proof);
    case 'view-change':
      return flawOfViewChange(replicas, proof);
    case 'new-view':
      return flawOfNewView(replicas, proof);
    default:
      return proof satisfies never;
  }
}
