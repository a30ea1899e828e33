import type { Spec } from '../../kernel/spec.ts';
import { Site } from './commit-wait.ts';

export const spec: Spec = {
  invariants: {
    /** External consistency. */
    laterIsGreater: (world) => {
      const wrong = world.all(Site).find(([, { time, seen }]) => time !== null && time <= seen);
      if (wrong === undefined) return null;
      const [at, { time, seen }] = wrong;
      return `the transaction at ${at} has timestamp ${time}, but began after one with timestamp ${seen} had committed`;
    },
    /** A timestamp that has been revealed never changes, even in a crash. */
    timestampIsStable: (world) => {
      for (const [at, { time, next }] of world.all(Site)) {
        const successor = next === null ? undefined : world.process(next);
        if (!(successor instanceof Site) || successor.time === null || successor.seen === time) continue;
        return `${at} committed with timestamp ${successor.seen}, but now has ${time}`;
      }
      return null;
    },
  },
  goals: {
    slowClockFollowsFastClock: (world) =>
      world.all(Site).some(([, { aheadMs, time, seen }]) => aheadMs < 0 && time !== null && seen > 0),
  },
  eventually: {
    allDone: (world) => {
      const sites = world.all(Site);
      return sites.some(([, { next }]) => next === null) && sites.every(([, { isDone }]) => isDone);
    },
  },
};
