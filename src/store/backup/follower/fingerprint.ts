/** Recognizes a store by its changes, because a copy of its directory has the same ids and issues the same revisions. */
import { hash } from 'node:crypto';
import { KeyValue } from '../../api/kv_pb.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import type { Fingerprint } from '../format.ts';
import { changeOf, type FollowedStore, reachedBy } from './followed-store.ts';

const DIGEST_BYTES = 32;

/** Collects the fingerprint of one revision. It hashes only on demand, because few fingerprints are ever stored. */
export class RevisionDigest {
  readonly revision: number;
  /** Number of changes added. */
  count = 0;
  #unhashed: Uint8Array[] = [];
  #digest: Buffer | null = null;

  constructor(revision: number) {
    this.revision = revision;
  }

  add(change: Uint8Array): void {
    this.#unhashed.push(change);
    this.count += 1;
  }

  /** Returns the fingerprint of the changes so far, and releases them. */
  fingerprint(): Fingerprint {
    const digest = this.#digest ?? Buffer.alloc(DIGEST_BYTES);
    for (const change of this.#unhashed) {
      const next = hash('sha256', change, 'buffer');
      for (let at = 0; at < DIGEST_BYTES; at += 4)
        digest.writeInt32BE(digest.readInt32BE(at) ^ next.readInt32BE(at), at);
    }
    [this.#digest, this.#unhashed] = [digest, []];
    return { revision: this.revision, digest: digest.toString('hex') };
  }
}

/**
 * Returns the fingerprint of the last revision with changes from `first` to `last`, or else that of `first`. Returns
 * null if `first` is compacted. The store must have reached `last`.
 */
export async function readFingerprint(
  store: FollowedStore,
  first: number,
  last: number,
  signal: AbortSignal,
): Promise<Fingerprint | null> {
  let digest = new RevisionDigest(first);
  if (last <= EMPTY_REVISION) return digest.fingerprint();
  const done = new AbortController();
  try {
    const stream = store.watch(first, AbortSignal.any([signal, done.signal]));
    stream.requestProgress(last);
    for await (const response of stream) {
      if (response.compactRevision > 0) return null;
      for (const event of response.events) {
        const kv = changeOf(event);
        if (kv.modRevision > last) return digest.fingerprint();
        if (kv.modRevision !== digest.revision) digest = new RevisionDigest(kv.modRevision);
        digest.add(KeyValue.encode(kv));
      }
      const fingerprint = digest.fingerprint();
      if (reachedBy(response) >= last) return fingerprint;
    }
  } finally {
    done.abort();
  }
  signal.throwIfAborted();
  throw new Error('the store ended the watch');
}
