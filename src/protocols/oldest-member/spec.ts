import type { Goal, Invariant, Spec } from '../../kernel/spec.ts';
import { REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Member } from './oldest-member.ts';

export const liveness: Readonly<Record<string, Goal>> = {
  /** Every view consists of exactly the live members, each with the rank that it gives itself. */
  agreed: (world) => {
    const members = world.all(Member);
    return members.every(
      ([, { since }]) =>
        since.size === members.length &&
        members.every(([at, other]) => since.has(at) && since.get(at) === other.since.get(at)),
    );
  },
};

/** Every live member answers a ping or a join in time. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Member, () => ({
  timeout: REPLY_MS,
  join: REPLY_MS,
}));

export const spec: Spec = {
  invariants: {
    whoReturnsDoesNotLead: (world) => {
      const members = world.all(Member);
      const restarted = members.find(([at, { hasReturned, line }]) => hasReturned && line[0] === at);
      const older = members.find(([, { hasReturned }]) => !hasReturned);
      if (restarted === undefined || older === undefined) return null;
      return `${restarted[0]} leads after a restart, but ${older[0]} has never crashed`;
    },
    /** The order that a member reports, and monitors by, is that of the ranks. Names break ties. */
    theOldestIsFirst: (world) => {
      for (const [at, { line, since }] of world.all(Member)) {
        for (const [index, member] of line.entries()) {
          const previous = line[index - 1] ?? member;
          const gap = Number(since.get(member)) - Number(since.get(previous));
          if (gap < 0 || (gap === 0 && member < previous)) return `${at} puts ${previous} ahead of ${member}`;
        }
      }
      return null;
    },
    /** Members that have never crashed keep each other in their views, so at most one of them leads. */
    noLiveMemberIsRemoved: (world) => {
      const original = world.all(Member).filter(([, { hasReturned }]) => !hasReturned);
      for (const [at, { since }] of original) {
        const missing = original.find(([other]) => other !== at && since.get(other) !== 0);
        if (missing !== undefined) return `${at} has removed ${missing[0]}, which has never crashed`;
      }
      return null;
    },
    timeoutsAreLongEnough,
  },
  steps: {
    aMemberJoinsAsTheYoungest: (before, after) => {
      for (const [at, member] of after.all(Member)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Member) || !member.hasReturned || earlier.since.has(at) || !member.since.has(at))
          continue;
        if (member.line.at(-1) !== at) return `${at} joins ahead of ${member.line.at(-1)}`;
      }
      return null;
    },
  },
  goals: {
    theNextOldestTakesOver: (world) =>
      world.all(Member).some(([at, { line, others }]) => line[0] === at && others.some((other) => other < at)),
    aMemberRejoins: (world) => world.all(Member).some(([at, { hasReturned, since }]) => hasReturned && since.has(at)),
  },
  eventually: liveness,
};

/** With accurate timeouts, members join one after the other, so no two that have restarted get the same rank. */
export const joinersHaveDistinctRanks: Invariant = (world) => {
  const ranks = world.all(Member).flatMap(([at, { hasReturned, since }]) => (hasReturned ? (since.get(at) ?? []) : []));
  return new Set(ranks).size === ranks.length
    ? null
    : `two members have joined with the same rank: ${ranks.join(', ')}`;
};
