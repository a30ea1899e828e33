import { nodeOf } from '../../kernel/address.ts';
import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { BEAT_MS, spec as detector } from '../detector.ts';
import { phiOf } from './normal-tail.ts';
import { PHI, PhiAccrual } from './phi-accrual.ts';

/** Allows for the simulator's rounding of times to microseconds. */
const PHI_TOLERANCE = 0.01;

/** Only the simulator shows clocks. */
const suspectsOnlyAtTheThreshold: Invariant = (world: World & { clockMs?(node: string): number }) => {
  if (world.clockMs === undefined) return null;
  for (const [at, node] of world.all(PhiAccrual)) {
    for (const [peer, heardMs] of node.heardMs) {
      if (node.opinions.get(peer) !== 'suspected') continue;
      const { meanMs, deviationMs } = node.distribution(peer);
      const phi = phiOf(Math.max(0, world.clockMs(nodeOf(at)) - heardMs - meanMs) / deviationMs);
      if (phi < PHI - PHI_TOLERANCE) return `${at} suspects ${peer} at φ = ${phi}, below the threshold of ${PHI}`;
    }
  }
  return null;
};

export const spec: Spec = {
  ...detector,
  steps: {
    oneLostHeartbeatIsTolerated: (before, after) => {
      for (const [at, node] of after.all(PhiAccrual)) {
        if (before.process(at) === node) continue;
        const peer = node.others.find((other) => !(node.timeoutMs(other) > 2 * BEAT_MS));
        if (peer !== undefined) return `${at}'s timeout for ${peer} is ${node.timeoutMs(peer)} ms`;
      }
      return null;
    },
  },
};

/** Adds the properties that need running clocks. */
export const timedSpec: Spec = {
  ...spec,
  invariants: { suspectsOnlyAtTheThreshold },
  goals: {
    ...spec.goals,
    aTimeoutAdaptsToIrregularHeartbeats: (world) =>
      world.all(PhiAccrual).some(([, node]) => node.others.some((peer) => node.timeoutMs(peer) > 10 * BEAT_MS)),
  },
};
