import type { Address } from '../kernel/address.ts';
import { Process } from '../kernel/process.ts';
import type { Goal, Spec, World } from '../kernel/spec.ts';
import { requireCount } from './bounds.ts';

interface Alive {
  readonly type: 'alive';
}

type Opinion = 'unheard' | 'trusted' | 'suspected';

/**
 * Output of a failure detector: `suspects` when it starts to suspect a node, and `gives up` when a two-stage detector
 * declares the node dead.
 */
export interface Suspicion {
  readonly type: 'suspects' | 'gives up';
  readonly who: Address;
}

export const BEAT_MS = 100;

/** Base class for heartbeat failure detectors. Sends periodic heartbeats, and suspects a peer after a timeout. */
export abstract class Detector extends Process<Alive, 'beat' | Address, never, Suspicion> {
  opinions: Map<Address, Opinion>;
  readonly others: readonly Address[];

  constructor(others: readonly Address[]) {
    super();
    requireCount('peers', others.length, 1);
    this.others = others;
    this.opinions = new Map(others.map((other) => [other, 'unheard']));
  }

  override onStart(): void {
    this.onTimer('beat');
    for (const each of this.others) this.setTimer(each, this.timeoutMs(each));
  }

  override onTimer(timer: 'beat' | Address): void {
    if (timer === 'beat') {
      for (const each of this.others) this.send(each, { type: 'alive' });
      this.setTimer('beat', BEAT_MS);
    } else {
      this.opinions.set(timer, 'suspected');
      this.output({ type: 'suspects', who: timer });
    }
  }

  override onMessage(from: Address, message: Alive): void {
    if (message.type !== 'alive') return;
    this.hear(from);
    this.setTimer(from, this.timeoutMs(from));
  }

  protected hear(from: Address): void {
    this.opinions.set(from, 'trusted');
  }

  /** Returns how long the peer may stay silent before it is suspected. */
  abstract timeoutMs(peer: Address): number;
}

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
