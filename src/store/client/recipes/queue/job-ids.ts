/**
 * Generated job ids: the time in base 36, random characters, and usually a checksum over both and the queue's name.
 *
 * A job without a result completes without leaving a key. The checksum shows that an id was generated for this queue,
 * and every other way to leave the queue stores an outcome for at least `DEFAULT_KEEP_MS`. So if such an id is younger
 * than that and has no keys, its job has completed.
 */
import { crc32 } from 'node:zlib';
import type { Clock } from '../../kv/clock.ts';
import type { JobKeys } from './job-keys.ts';

/** How long the outcome of a job is kept by default. */
export const DEFAULT_KEEP_MS = 3_600_000;
/** The length of a time in base 36, for the years 1974 to 2085. */
const TIME_LENGTH = 10;
const CHECKSUM_LENGTH = 7;

/** @param queue  null to leave out the checksum, for a job that has its own retention */
export function generateId(clock: Clock, micros: number, queue: JobKeys | null): string {
  const unique = `${micros.toString(36)}${clock.random().toString(36).slice(2, 10)}`;
  return queue === null ? unique : unique + checksum(queue, unique);
}

export function wasGeneratedFor(queue: JobKeys, id: string): boolean {
  return id.length > TIME_LENGTH && id.slice(-CHECKSUM_LENGTH) === checksum(queue, id.slice(0, -CHECKSUM_LENGTH));
}

/** Returns the time at which an id was generated. For any other id the result means nothing, and may be NaN. */
export function microsInId(id: string): number {
  return Number.parseInt(String(id).slice(0, TIME_LENGTH), 36);
}

function checksum(queue: JobKeys, unique: string): string {
  return crc32(queue.body(unique)).toString(36).padStart(CHECKSUM_LENGTH, '0');
}
