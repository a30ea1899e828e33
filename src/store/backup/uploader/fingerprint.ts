/**
 * Identifies a store by fingerprints of its changes, because a copy of its directory has the same ids and issues the
 * same revisions.
 */
import { hash } from 'node:crypto';
import { KeyValue } from '../../api/kv_pb.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import type { Fingerprint, Position } from '../continuous/format.ts';
import { changeOf, reachedBy, type SourceStore, WATCH_SILENCE_MS_MAX } from './source-store.ts';
import type { UploaderClock } from './timing.ts';

const DIGEST_BYTES = 8;
/**
 * Number of trailing revisions that get a fingerprint. One is not enough: a store and its copy may both end with the
 * same periodic write.
 */
export const FINGERPRINTS_MAX = 16;

export interface HistorySource {
  readonly store: SourceStore;
  readonly clock: UploaderClock;
  readonly signal: AbortSignal;
}

/** Collects the fingerprint of one revision. It hashes only on demand, because few fingerprints are ever stored. */
export class RevisionDigest {
  readonly revision: number;
  /** Number of changes added. */
  count = 0;
  #unhashed: Uint8Array[] = [];
  #digest = 0n;
  #digestWithoutLeases = 0n;

  constructor(revision: number) {
    this.revision = revision;
  }

  add(change: Uint8Array): void {
    this.#unhashed.push(change);
    this.count += 1;
  }

  /** Returns the fingerprint of the changes so far, and frees their memory. */
  fingerprint(): Fingerprint {
    for (const change of this.#unhashed) {
      const kv = KeyValue.decode(change);
      const digest = digestOf(change);
      this.#digest ^= digest;
      this.#digestWithoutLeases ^= kv.lease === 0n ? digest : digestOf(KeyValue.encode({ ...kv, lease: 0n }));
    }
    this.#unhashed = [];
    const [digest, digestWithoutLeases] = [toHex(this.#digest), toHex(this.#digestWithoutLeases)];
    return { revision: this.revision, digest, ...(digestWithoutLeases !== digest && { digestWithoutLeases }) };
  }
}

function digestOf(change: Uint8Array): bigint {
  return hash('sha256', change, 'buffer').readBigUInt64BE();
}

function toHex(digest: bigint): string {
  return digest.toString(16).padStart(2 * DIGEST_BYTES, '0');
}

/**
 * Returns the fingerprints of revision `first`, and of the later revisions with changes up to `last`, which the store
 * must have reached. It stops at one more than a position can hold.
 */
export async function readFingerprints(
  { store, clock, signal }: HistorySource,
  first: number,
  last: number,
): Promise<Fingerprint[] | { readonly compactRevision: number }> {
  const earlier: Fingerprint[] = [];
  let digest = new RevisionDigest(first);
  if (last <= EMPTY_REVISION) return [digest.fingerprint()];
  const done = new AbortController();
  const startTimer = (): (() => void) =>
    clock.after(WATCH_SILENCE_MS_MAX, () => done.abort(new Error(`the store does not send revision ${last}`)));
  let cancelTimer = startTimer();
  try {
    const stream = store.watch(first, AbortSignal.any([signal, done.signal]));
    stream.requestProgress(last);
    for await (const response of stream) {
      cancelTimer();
      cancelTimer = startTimer();
      if (response.compactRevision > 0) return { compactRevision: response.compactRevision };
      for (const kv of response.events.map(changeOf)) {
        if (kv.modRevision > last || earlier.length === FINGERPRINTS_MAX) return [...earlier, digest.fingerprint()];
        if (kv.modRevision !== digest.revision) {
          earlier.push(digest.fingerprint());
          digest = new RevisionDigest(kv.modRevision);
        }
        digest.add(KeyValue.encode(kv));
      }
      const current = digest.fingerprint();
      if (reachedBy(response) >= last) return [...earlier, current];
    }
    done.signal.throwIfAborted();
  } finally {
    cancelTimer();
    done.abort();
  }
  signal.throwIfAborted();
  throw new Error('the store ended the watch');
}

/** Compares the end of a chain with as much of the store's history as is not compacted. */
export async function compareHistory(
  source: HistorySource,
  { revision, fingerprints }: Position,
): Promise<'identical' | 'different' | 'unknown'> {
  // Read the revision only now, because another uploader of this store may have been uploading until a moment ago.
  const head = await source.store.readHead(source.signal);
  if (head.revision < revision) return 'different';
  // The empty store's fingerprint matches every store, so also check that the changes after it can still be read.
  if (revision <= EMPTY_REVISION && head.revision > revision) {
    if (!Array.isArray(await readFingerprints(source, revision + 1, revision + 1))) return 'unknown';
  }
  let expected = fingerprints;
  while (expected[0] !== undefined) {
    const first = expected[0].revision;
    const found = await readFingerprints(source, first, revision);
    if (Array.isArray(found)) return areIdentical(found, expected) ? 'identical' : 'different';
    expected = expected.filter((one) => one.revision > first && one.revision >= found.compactRevision);
  }
  return 'unknown';
}

function areIdentical(found: readonly Fingerprint[], expected: readonly Fingerprint[]): boolean {
  const isFound = ({ revision, digest, digestWithoutLeases }: Fingerprint, at: number): boolean =>
    found[at]?.revision === revision &&
    (digestWithoutLeases === undefined
      ? found[at].digest === digest
      : found[at].digestWithoutLeases === digestWithoutLeases);
  return found.length === expected.length && expected.every(isFound);
}
