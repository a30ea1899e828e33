import { errorMessage } from '../../../kernel/realms.ts';
import { environmentRemedy } from '../environment-errors.ts';

/** The location and nature of corruption in the write-ahead log. `at` is a byte offset in `file`. */
export interface Damage {
  readonly file: string;
  readonly at: number;
  /** What was found at that offset, and what was expected. */
  readonly found: string;
  /** The evidence that these bytes were once durable, which rules out a torn write. */
  readonly proof: string;
}

/** Bytes at the end of the log that cannot be read, with no evidence of whether they were acknowledged. */
export type UnreadableTail = Omit<Damage, 'proof'>;

export function describeDiscardedTail({ file, at, found }: UnreadableTail): string {
  return (
    `discarded an unreadable record at the end of the write-ahead log: "${file}" at byte ${at}: ${found}. ` +
    'If a crash or power failure interrupted that write, it was never acknowledged and nothing is lost. If the file ' +
    'was damaged afterwards, the last acknowledged writes may be lost: check the disk and the most recent writes'
  );
}

/**
 * Advice for an operator who has lost a log. A cluster member must not use an older log, because it would forget Paxos
 * promises.
 */
const REMEDY =
  'Put the original files back. If they are lost, restore a single-member store, as a whole data directory, from a ' +
  'backup. Do not restart a cluster member on a backup or an empty directory: it would have forgotten its votes, and ' +
  'the other members would refuse it. Keep them running, and start a replacement member on a new directory with ' +
  "'coterie serve --join HOST:PORT --replace NAME'.";

/**
 * Acknowledged log records are unreadable. The node must not start, because it would have forgotten promises and votes.
 */
export class WalCorruptError extends Error {
  override readonly name = 'WalCorruptError';
  readonly code = 'walCorrupt';
  readonly damage: Damage;

  constructor(damage: Damage) {
    super(
      `the write-ahead log is damaged: "${damage.file}" at byte ${damage.at}: ${damage.found} (${damage.proof}). ` +
        `Acknowledged records are lost, so this node refuses to start. ${REMEDY}`,
    );
    this.damage = damage;
  }
}

/** The write-ahead log is missing from a directory in which the node has run before. */
export class WalMissingError extends Error {
  override readonly name = 'WalMissingError';
  readonly code = 'walMissing';

  constructor(directory: string) {
    super(
      `the write-ahead log is missing: there are no segments in "${directory}", although this node has run here. ` +
        `Acknowledged records are lost, so this node refuses to start. ${REMEDY}`,
    );
  }
}

function remedyFor(cause: unknown): string {
  const remedy = environmentRemedy(cause) ?? 'Remove this cause, and start it again';
  return `The node stops because it cannot make writes durable. ${remedy}`;
}

/**
 * A write to the log failed. It is unknown whether the last records are durable, so they are not acknowledged and the
 * node stops.
 */
export class WalWriteError extends Error {
  override readonly name = 'WalWriteError';
  readonly code = 'walWrite';

  constructor(what: string, cause: unknown) {
    super(`cannot ${what}: ${errorMessage(cause)}. ${remedyFor(cause)}`, { cause });
  }
}
