import type { Spec, World } from '../../kernel/spec.ts';
import { Router, Sender } from './congestion-control.ts';

/** Builds a step property from a check of one sender before and after the step. */
function ofEachSender(
  check: (was: Sender, now: Sender) => string | null,
): (before: World, after: World) => string | null {
  return (before, after) => {
    for (const [at, now] of after.all(Sender)) {
      const was = before.process(at);
      const problem = was instanceof Sender ? check(was, now) : null;
      if (problem !== null) return `${at} ${problem}`;
    }
    return null;
  };
}

export const spec: Spec = {
  invariants: {
    queueIsBounded: (world) =>
      world.all(Router).some(([, { queue, capacity }]) => queue.length > capacity) ? 'the queue overflows' : null,
    packetsAreAccountedFor: (world) => {
      const wrong = world.all(Sender).find(([, each]) => each.arrived + each.unacknowledged.size !== each.next - 1);
      return wrong === undefined ? null : `${wrong[0]} counts a packet twice or not at all`;
    },
  },
  steps: {
    /** Multiplicative decrease. */
    aLossSlowsDown: ofEachSender((was, now) =>
      now.losses > was.losses && now.window > Math.max(1, was.window / 2)
        ? `has lost a packet, but its window only goes from ${was.window} to ${now.window}`
        : null,
    ),
    /** The slow start threshold changes only on a loss, and then to half of the window that lost the packet. */
    thresholdIsHalfTheWindow: ofEachSender((was, now) => {
      const expected = now.losses > was.losses ? was.window / 2 : was.slowStartLimit;
      return now.slowStartLimit === expected ? null : `sets its threshold to ${now.slowStartLimit}, not to ${expected}`;
    }),
    /** An acknowledgement opens the window by one packet in slow start, and by 1 / window after it. */
    additiveIncrease: ofEachSender((was, now) => {
      const increase = (now.arrived - was.arrived) * (was.window < was.slowStartLimit ? 1 : 1 / was.window);
      const isRight = now.losses > was.losses || now.window === was.window + increase;
      return isRight ? null : `opens its window from ${was.window} to ${now.window}`;
    }),
    /** A new packet is sent only if it fits into the window. */
    conservationOfPackets: ofEachSender((was, now) =>
      now.next > was.next && now.unacknowledged.size > now.window ? `exceeds its window of ${now.window}` : null,
    ),
  },
  goals: {
    routerDrops: (world) => world.all(Router).some(([, { dropped }]) => dropped > 0),
    windowReopensAfterLoss: (world) => world.all(Sender).some(([, { losses, window }]) => losses > 0 && window > 1),
  },
  eventually: {
    allArrives: (world) => {
      const senders = world.all(Sender);
      return senders.length > 0 && senders.every(([, { arrived, packets }]) => arrived === packets);
    },
  },
};
