/** What can be counted without a snapshot of the heap. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import { deadlineOf } from '../../src/store/api/deadline.ts';
import { LeasesRequest, LeaseTimeToLiveRequest } from '../../src/store/api/lease_pb.ts';
import { KEPT_KEYS, KEPT_SECONDS } from './by-design.ts';
import { type Deployment, watchCount } from './deployments.ts';
import { threadCount } from './heap.ts';

/** Keys and descriptors are counted by kind, so that a failure says which were left. */
export type Counts = ReadonlyMap<string, number>;

/** Each thread has some, and a member starts threads when it first needs them. */
const OF_EVENT_LOOPS = /^(anon_inode|pipe):/;

/**
 * Node closes a forgotten file or directory handle in a garbage collection, so no count shows it. Only a warning does,
 * which another thread writes to its stderr.
 */
export function failOnCollectedDescriptors(): void {
  const check = (output: unknown) =>
    assert.doesNotMatch(String(output), /on garbage collection/, `a descriptor was left open: ${output}`);
  process.on('warning', check);
  process.on('worker', (thread) => thread.stderr.on('data', check));
}

/**
 * Leaves out what stays by design.
 * @param lasting  the signal whose listeners are counted
 */
export async function readCounts(deployment: Deployment, lasting: AbortSignal): Promise<Counts> {
  const { store } = deployment;
  const { leases } = await store.queryLeases(LeasesRequest.of({}));
  const details = await Promise.all(leases.map(({ id }) => store.queryLeases(LeaseTimeToLiveRequest.of({ id }))));
  const kept = new Set(details.filter((lease) => lease.grantedTtlSeconds >= KEPT_SECONDS).map(({ id }) => id));
  const clock = await store.readClock();
  // The table takes less than half of that time.
  const isKept = (lease: bigint): boolean =>
    kept.has(lease) || (clock !== null && (deadlineOf(lease) ?? 0) > clock.timeMs + (1_000 * KEPT_SECONDS) / 2);
  const keys = (await Array.fromAsync(store.range({ prefix: '' })))
    .filter(({ keyText, lease }) => !isKept(lease) && !KEPT_KEYS.some((pattern) => pattern.test(keyText)))
    .map(({ keyText }) => keyText);
  return new Map([
    ['watches', await watchCount(deployment)],
    ['leases', leases.length - kept.size],
    ['listeners', getEventListeners(lasting, 'abort').length],
    ['threads', threadCount()],
    ...countByKind('keys', keys),
    ...countByKind(
      'descriptors',
      descriptorTargets().filter((target) => !OF_EVENT_LOOPS.test(target)),
    ),
  ]);
}

function countByKind(title: string, names: readonly string[]): [string, number][] {
  const kinds = Map.groupBy(names, (name) => name.replace(/[az]?[\da-f]{6,}|\d+/g, 'N'));
  return Array.from(kinds, ([kind, { length }]) => [`${title} like ${kind}`, length]);
}

function descriptorTargets(): string[] {
  return readdirSync('/proc/self/fd').flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch (error) {
      if (error.code === 'ENOENT') return []; // it has been closed meanwhile
      throw error;
    }
  });
}
