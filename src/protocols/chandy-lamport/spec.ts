import type { Spec, World } from '../../kernel/spec.ts';
import { Bank } from './chandy-lamport.ts';

/** The initial balance of each bank. */
export const BALANCE = 5;

function isComplete(world: World): boolean {
  const banks = world.all(Bank);
  return (
    banks.length > 0 &&
    banks.every(
      ([, { recorded, awaited, others }]) => recorded !== null && awaited.size === 0 && banks.length > others.length,
    )
  );
}

export const spec: Spec = {
  invariants: {
    /** Transfers conserve money, so a snapshot with a different total is not a reachable global state. */
    nothingIsLost: (world) => {
      if (!isComplete(world)) return null;
      const banks = world.all(Bank);
      const found = banks.reduce((sum, [, { recorded, channels }]) => {
        return sum + (recorded ?? 0) + [...channels.values()].reduce((all, amount) => all + amount, 0);
      }, 0);
      const real = BALANCE * banks.length;
      return found === real ? null : `there is ${real} in all, and the snapshot has ${found}`;
    },
    /** A channel's recorded state is what was sent before the sender recorded, less what arrived before the receiver did. */
    cutIsConsistent: (world) => {
      if (!isComplete(world)) return null;
      const banks = world.all(Bank);
      for (const [from, sender] of banks) {
        for (const [to, receiver] of banks) {
          const inFlight = (sender.sentBeforeCut.get(to) ?? 0) - (receiver.receivedBeforeCut.get(from) ?? 0);
          const recorded = receiver.channels.get(from) ?? 0;
          if (recorded !== inFlight)
            return `${inFlight} was in flight from ${from} to ${to}, but ${recorded} is recorded`;
        }
      }
      return null;
    },
  },
  steps: {
    recordsOnce: (before, after) => {
      for (const [at, { recorded }] of before.all(Bank)) {
        const bank = after.process(at);
        if (recorded === null || !(bank instanceof Bank) || bank.recorded === recorded) continue;
        return `${at} had recorded ${recorded}, and now records ${bank.recorded}`;
      }
      return null;
    },
  },
  goals: {
    somethingWasUnderWay: (world) => isComplete(world) && world.all(Bank).some(([, { channels }]) => channels.size > 0),
  },
  eventually: { complete: isComplete },
};
