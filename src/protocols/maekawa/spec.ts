import type { Spec } from '../../kernel/spec.ts';
import { spec as exclusion, precedes } from '../contender-spec.ts';
import { Member } from './maekawa.ts';

export const spec: Spec = {
  ...exclusion,
  invariants: {
    ...exclusion.invariants,
    /** A node counts only locks that are really held for it. With intersecting quorums, this implies `alone`. */
    locksAreHeld: (world) => {
      const nodes = new Map(world.all(Member));
      for (const [owner, { locks }] of nodes) {
        const lost = [...locks].find((member) => nodes.has(member) && nodes.get(member)?.lockedFor?.from !== owner);
        if (lost !== undefined) return `${owner} counts a lock on ${lost}, which is not locked for ${owner}`;
      }
      return null;
    },
    /** Only an earlier request may preempt a lock, so the earliest request cannot starve. */
    onlyEarlierRequestsPreempt: (world) => {
      for (const [at, { hasInquired, lockedFor, waiting }] of world.all(Member)) {
        if (!hasInquired || lockedFor === null || waiting.some((request) => precedes(request, lockedFor))) continue;
        return `${at} asks ${lockedFor.from} to relinquish, but no earlier request is waiting`;
      }
      return null;
    },
  },
  steps: {
    /** A new request goes behind those that its node has heard of, so a waiting request is overtaken only so often. */
    newRequestsComeLast: (before, after) => {
      for (const [at, { requested }] of after.all(Member)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Member) || requested === 0 || requested === earlier.requested) continue;
        const known = earlier.waiting.concat(earlier.lockedFor ?? []).find(({ time }) => time >= requested);
        if (known !== undefined) return `${at} requests at ${requested}, after it heard of a request at ${known.time}`;
      }
      return null;
    },
  },
  goals: {
    inquires: (world) => world.all(Member).some(([, { hasInquired }]) => hasInquired),
    waitsWithPartOfQuorum: (world) => world.all(Member).some(([, { isInside, locks }]) => !isInside && locks.size > 0),
  },
};
