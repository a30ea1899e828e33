import type { Address } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import type { Goal, Invariant, Spec, StepInvariant, World } from '../../kernel/spec.ts';
import type { Suspicion } from '../detector.ts';
import { intervalMs, REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Member, type News } from './swim.ts';

/** A step sends at most k = 2 messages, each with at most 3 updates. */
const UPDATES_PER_STEP_MAX = 6;

const STATES: readonly News['state'][] = ['alive', 'suspect', 'dead'];

const isUp = (world: World, at: Address): boolean => world.process(at) instanceof Member;

/** Accuracy. It holds only while timeouts are accurate: under heavy loss, SWIM makes it likely but not certain. */
const nobodyUpIsDead: Invariant = (world) => {
  const members = world.all(Member);
  for (const [at, { news, others }] of members) {
    if (members.length <= others.length) return null; // a crashed member may be the one that was asked to relay a probe
    for (const [other, { incarnation }] of members) {
      const known = news.get(other);
      if (known?.state === 'dead' && known.incarnation === incarnation) return `${at} declares ${other} dead`;
    }
  }
  return null;
};

export const liveness: Readonly<Record<string, Goal>> = {
  /** Strong completeness. */
  crashedMembersAreDeclaredDead: (world) =>
    world
      .all(Member)
      .every(([, { news }]) => [...news].every(([at, { state }]) => isUp(world, at) || state === 'dead')),
  /** Every false suspicion is refuted, and every restart becomes known. */
  allAreKnown: (world) => {
    const members = world.all(Member);
    return members.every(([, { news }]) =>
      members.every(
        ([at, { incarnation }]) => news.get(at)?.state === 'alive' && news.get(at)?.incarnation === incarnation,
      ),
    );
  },
  disseminationEnds: (world) => world.all(Member).every(([, { sendCounts }]) => sendCounts.size === 0),
};

/** For a group in which `absent` never runs: no ack from another member may end a probe of it. */
export function onlyTheTargetAnswers(absent: Address): StepInvariant {
  return (before, after) => {
    for (const [at, { probe }] of after.all(Member)) {
      const earlier = before.process(at);
      if (earlier instanceof Member && earlier.probe?.target === absent && probe === null) {
        return `${at} ends its probe of ${absent}, which has never answered`;
      }
    }
    return null;
  };
}

/** Checks the outputs of a simulation: no member is declared dead unless some member has suspected it. */
export function suspicionPrecedesDeath(outputs: readonly { readonly output: Suspicion }[]): string | null {
  const suspected = new Set<Address>();
  for (const { output } of outputs) {
    if (output.type === 'suspects') suspected.add(output.who);
    else if (!suspected.has(output.who)) return `${output.who} is declared dead, but was never suspected`;
  }
  return null;
}

/** A period has room for a direct probe and an indirect one. A suspect has λ log n periods to refute the suspicion. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Member, ({ sendCountMax }, world) => ({
  'ack timeout': REPLY_MS,
  period: intervalMs(world, Member, 'ack timeout') + 2 * REPLY_MS,
  'suspicion timeout': sendCountMax * intervalMs(world, Member, 'period'),
}));

export const spec: Spec = {
  invariants: { nobodyUpIsDead, timeoutsAreLongEnough },
  steps: {
    piggybackingIsBounded: (before, after) => {
      for (const [at, member] of after.all(Member)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Member) || earlier === member) continue;
        let sent = 0;
        for (const [other, count] of member.sendCounts) {
          if (count >= member.sendCountMax) return `${at} has sent its news of ${other} ${count} times, and continues`;
          sent += Math.max(0, count - (earlier.sendCounts.get(other) ?? 0));
        }
        if (sent > UPDATES_PER_STEP_MAX) return `${at} piggybacks ${sent} updates in one step`;
      }
      return null;
    },
    /** Otherwise members would infect each other forever. A later incarnation is repeated to a sender that lacks it. */
    oldNewsIsNotSpreadAgain: (before, after) => {
      for (const [at, member] of after.all(Member)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Member) || earlier === member) continue;
        for (const [other, count] of member.sendCounts) {
          if (count >= (earlier.sendCounts.get(other) ?? member.sendCountMax)) continue;
          const news = member.news.get(other);
          if (news?.incarnation === 1 && equal(news, earlier.news.get(other)))
            return `${at} spreads old news of ${other} again`;
        }
      }
      return null;
    },
    newsIsNeverReplacedByOlderNews: (before, after) => {
      for (const [at, member] of after.all(Member)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Member) || earlier === member) continue;
        for (const [other, old] of earlier.news) {
          const { state, incarnation } = member.news.get(other) ?? old;
          const order = incarnation - old.incarnation || STATES.indexOf(state) - STATES.indexOf(old.state);
          if (order < 0) return `${at} replaces its news of ${other} by older news`;
        }
      }
      return null;
    },
  },
  goals: {
    aCrashIsDetected: (world) =>
      world
        .all(Member)
        .some(([, { news }]) => [...news].some(([at, { state }]) => state === 'dead' && !isUp(world, at))),
    aSuspicionIsRefuted: (world) => world.all(Member).some(([at, { sendCounts }]) => sendCounts.has(at)),
  },
  eventually: liveness,
};
