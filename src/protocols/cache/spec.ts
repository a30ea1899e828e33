import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { timeoutsOfAtLeast } from '../node-spec.ts';
import { Cache, Origin, Writer } from './cache.ts';

const acknowledged = (world: World): number => world.all(Writer)[0]?.[1].written ?? 0;

export const spec: Spec = {
  invariants: {
    /** The origin has every version that was acknowledged or handed to a cache, even after a crash. */
    writesAreDurable: (world) => {
      const version = world.all(Origin)[0]?.[1].version;
      const seen = Math.max(acknowledged(world), ...world.all(Cache).map(([, { copy }]) => copy ?? 0));
      return version !== undefined && version < seen ? `version ${seen} was seen, but the origin has ${version}` : null;
    },
    /** An update is applied only to the version that it was made for. */
    copyIsIntact: (world) => {
      const wrong = world.all(Cache).find(([, { copy, newest }]) => copy !== null && copy !== newest);
      return wrong === undefined ? null : `${wrong[0]} holds ${wrong[1].copy} as version ${wrong[1].newest}`;
    },
    onlyRequestedWrites: (world) => {
      const [origin, writer] = [world.all(Origin)[0]?.[1], world.all(Writer)[0]?.[1]];
      const isExtra = origin !== undefined && writer !== undefined && origin.version > writer.writes;
      return isExtra ? `the origin has version ${origin.version} after ${writer.writes} writes` : null;
    },
  },
  steps: {
    noLeaseDuringWrite: (before, after) => {
      const [was, now] = [before, after].map((world) => world.all(Origin)[0]?.[1]);
      if (was === undefined || now === undefined || was.awaited.size === 0) return null;
      return now.holders.size > was.holders.size ? 'the origin grants a lease while a write is waiting' : null;
    },
    /** A read returns nothing older than the last acknowledged write. */
    neverStale: (before, after) => {
      const written = acknowledged(before);
      const earlier = new Map(before.all(Cache));
      for (const [at, { answers }] of after.all(Cache)) {
        const answer = answers[earlier.get(at)?.answers.length ?? 0];
        if (answer !== undefined && answer < written)
          return `version ${written} is written, and ${at} returns ${answer}`;
      }
      return null;
    },
  },
  goals: {
    aCopyIsNew: (world) => world.all(Cache).some(([, { copy }]) => copy !== null && copy > 0),
    readIsServedLocally: (world) => world.all(Cache).some(([, { answers }]) => answers.length > 0),
    writeWaitsForHolder: (world) =>
      world.all(Origin).some(([, { writer, awaited }]) => writer !== null && awaited.size > 0),
  },
  eventually: { allWritesComplete: (world) => world.all(Writer).some(([, { written, writes }]) => written === writes) },
};

/** A clock runs at most 5% fast or slow. */
const CLOCK_RATIO_MAX = 1.05 / 0.95;

/** The origin honours a lease for as long as its holder counts on it, even if their clocks drift apart. */
export const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Origin, (_, world) =>
  Object.fromEntries(world.all(Cache).map(([at, { untilMs }]) => [at, untilMs * CLOCK_RATIO_MAX])),
);
