import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Store } from 'coterie';
import type { Member } from '../etcd/cluster.ts';
import { until } from './link.ts';

const SMALL_VALUE = randomBytes(256);
const LARGE_VALUE = randomBytes(1_000_000);
const SMALL_PER_SECOND = 10;
const LARGE_PER_SECOND = 1;
const BURST_PUTS = 5;
/** The leader is killed when its links can have carried this share of the burst. */
const BURST_SHARE_SENT = 0.9;

export interface Outcome {
  readonly isSuccess: boolean;
  readonly sentMs: number;
  readonly endedMs: number;
}

export interface Setting {
  readonly nearFollower: Store;
  readonly nearLeader: Store;
  readonly leader: Member;
  readonly seconds: number;
  readonly megabitsPerSecond: number;
}

/** What happens beside the small puts, which all loads have. */
export interface Load {
  readonly name: string;
  readonly title: string;
  readonly seconds: number;
  readonly prepare?: (setting: Setting) => Promise<unknown>;
  readonly largeRequests?: (setting: Setting) => Promise<Outcome[]>;
}

export const LOADS: readonly Load[] = [
  { name: 'small', title: 'Small puts alone', seconds: 5 },
  {
    name: 'large-puts',
    title: 'A put of 1 MB each second',
    seconds: 20,
    largeRequests: ({ nearFollower, seconds }) => atFixedRate(LARGE_PER_SECOND, seconds, () => putLarge(nearFollower)),
  },
  {
    name: 'large-gets',
    title: 'A get of 1 MB each second',
    seconds: 10,
    prepare: ({ nearLeader }) => putLarge(nearLeader),
    largeRequests: ({ nearFollower, seconds }) =>
      atFixedRate(LARGE_PER_SECOND, seconds, () => nearFollower.get('large')),
  },
  { name: 'kill', title: 'Leader killed with 5 MB in flight', seconds: 10, largeRequests: killDuringBurst },
];

export function smallPuts(store: Store, seconds: number): Promise<Outcome[]> {
  return atFixedRate(SMALL_PER_SECOND, seconds, () => store.put('small', SMALL_VALUE));
}

function putLarge(store: Store): Promise<unknown> {
  return store.put('large', LARGE_VALUE);
}

async function killDuringBurst({ nearLeader, leader, megabitsPerSecond }: Setting): Promise<Outcome[]> {
  const outcomes = Array.from({ length: BURST_PUTS }, () => timed(() => putLarge(nearLeader)));
  const burstMs = (8 * BURST_PUTS * LARGE_VALUE.length) / (1_000 * megabitsPerSecond);
  await delay(BURST_SHARE_SENT * burstMs);
  await leader.kill();
  return Promise.all(outcomes);
}

/** Sends requests whether or not earlier ones have been answered. */
async function atFixedRate(perSecond: number, seconds: number, request: () => Promise<unknown>): Promise<Outcome[]> {
  const startMs = performance.now();
  const outcomes: Promise<Outcome>[] = [];
  while (outcomes.length < perSecond * seconds) {
    await until(startMs + (1_000 * outcomes.length) / perSecond);
    outcomes.push(timed(request));
  }
  return Promise.all(outcomes);
}

async function timed(request: () => Promise<unknown>): Promise<Outcome> {
  const sentMs = performance.now();
  const [{ status }] = await Promise.allSettled([request()]);
  return { isSuccess: status === 'fulfilled', sentMs, endedMs: performance.now() };
}
