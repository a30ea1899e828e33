import type { Address } from '../kernel/address.ts';
import type { Goal, Spec, World } from '../kernel/spec.ts';
import { Detector, type Opinion } from './detector.ts';

/** The interval between heartbeats that the detectors must keep. */
export const BEAT_MS = 100;

interface Verdict {
  readonly observer: Address;
  readonly opinion: Opinion;
  readonly isPeerUp: boolean;
}

function verdicts(world: World): Verdict[] {
  return world.all(Detector).flatMap(([observer, { opinions }]) =>
    [...opinions].map(([peer, opinion]) => ({
      observer,
      opinion,
      isPeerUp: world.process(peer) instanceof Detector,
    })),
  );
}

/** Strong completeness. */
const crashedNodesAreSuspected: Goal = (world) =>
  verdicts(world).every(({ opinion, isPeerUp }) => isPeerUp || opinion === 'suspected');

/** An eventually perfect failure detector: crashed nodes are suspected, and eventually no live node is. */
export const spec: Spec = {
  goals: {
    aCrashIsNoticed: (world) => verdicts(world).some(({ opinion, isPeerUp }) => opinion === 'suspected' && !isPeerUp),
    aLiveNodeIsSuspected: (world) =>
      verdicts(world).some(({ opinion, isPeerUp }) => opinion === 'suspected' && isPeerUp),
  },
  eventually: {
    allAreTrusted: (world) => verdicts(world).every(({ opinion, isPeerUp }) => !isPeerUp || opinion === 'trusted'),
    crashedNodesAreSuspected,
  },
};

/**
 * The liveness properties for the model checker. It lets any timeout fire early, again and again, so there may be no
 * instant at which all nodes trust each other. But `observer` must revoke each of its false suspicions.
 */
export function asynchronousLiveness(observer: string): Readonly<Record<string, Goal>> {
  return {
    crashedNodesAreSuspected,
    falseSuspicionsAreRevoked: (world) =>
      verdicts(world).every((each) => each.observer !== observer || !each.isPeerUp || each.opinion === 'trusted'),
  };
}
