import { namePrefix } from '../api/queue-keys.ts';
import { toKey } from '../client/kv/bytes.ts';
import type { Clock } from '../client/kv/clock.ts';

/** The prefixes that a store and each of its namespaces reserve, with what they hold. */
export const RESERVED_PREFIXES: ReadonlyMap<string, string> = new Map([
  ['_coterie/', "Coterie's own keys"],
  ['queue/', 'queues'],
  ['cron/', 'crons'],
  ['limiter/', 'rate limiters'],
  ['topic/', 'topics'],
]);

/** Validates the name of a cron, rate limiter, queue or topic, and returns its key prefix. */
export function keyPrefix(kind: 'cron' | 'limiter' | 'queue' | 'topic', name: string): string {
  toKey(name, 'a name');
  return namePrefix(kind, name);
}

const latest = new WeakMap<Clock, number>();
const latestWall = new WeakMap<Clock, number>();

/** Largest backward clock adjustment across which `wallMicros` stays monotonic. */
const SMALL_CORRECTION_MICROS = 1_000_000;

/**
 * Returns wall-clock time in microseconds. Successive calls with the same `clock` return strictly increasing values, so
 * that keys that contain the time sort in the order in which this process created them. After the clock is set back,
 * the values stay ahead of it. So use them only for the order of one producer, and `wallMicros` for all else.
 */
export function distinctMicros(clock: Clock): number {
  const micros = Math.max(clock.date().getTime() * 1_000, (latest.get(clock) ?? 0) + 1);
  latest.set(clock, micros);
  return micros;
}

/** Like `distinctMicros`, but jumps back if the system clock is set back by more than a second. */
export function wallMicros(clock: Clock): number {
  const nowMicros = clock.date().getTime() * 1_000;
  const next = Math.max(nowMicros, (latestWall.get(clock) ?? 0) + 1);
  const micros = next - nowMicros > SMALL_CORRECTION_MICROS ? nowMicros : next;
  latestWall.set(clock, micros);
  return micros;
}

/**
 * Returns a new queue position for a job first added at `firstMicros`. If that time is still in the future, so are its
 * producer's other jobs, and a wall-clock position would overtake them on every requeue.
 */
export function requeueMicros(clock: Clock, firstMicros: number): number {
  const micros = wallMicros(clock);
  return isInFuture(firstMicros, micros) ? distinctMicros(clock) : micros;
}

/** Whether a time is further in the future than normal clock skew explains. */
export function isInFuture(micros: number, nowMicros: number): boolean {
  return micros - nowMicros > SMALL_CORRECTION_MICROS;
}

/** Formats a time so that text order is time order: `2026-12-17T03:00:00.000000Z`. */
export function sortableTimestamp(micros: number): string {
  const fraction = String(micros % 1_000).padStart(3, '0');
  return new Date(Math.floor(micros / 1_000)).toISOString().replace('Z', `${fraction}Z`);
}

/** The inverse of `sortableTimestamp`. */
export function parseMicros(timestamp: string): number {
  return Date.parse(timestamp) * 1_000 + Number(timestamp.slice(-4, -1));
}
