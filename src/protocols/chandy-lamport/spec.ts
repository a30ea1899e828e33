import type { Spec, World } from '../../kernel/index.ts';
import { Bank } from './chandy-lamport.ts';

/** Each bank has this much at first. */
export const BALANCE = 5;

const isComplete = (world: World): boolean => world.all(Bank).every(([, bank]) => bank.isComplete);

export const spec: Spec = {
  invariants: {
    /** Money is neither made nor lost, so a snapshot with another sum shows a state that never was. */
    nothingIsLost: (world) => {
      if (!isComplete(world)) return null;
      const banks = world.all(Bank);
      const found = banks.reduce((sum, [, { recorded, underway }]) => {
        return sum + (recorded ?? 0) + [...underway.values()].reduce((all, amount) => all + amount, 0);
      }, 0);
      const real = BALANCE * banks.length;
      return found === real ? null : `there is ${real} in all, and the snapshot has ${found}`;
    },
  },
  goals: {
    somethingWasUnderWay: (world) => isComplete(world) && world.all(Bank).some(([, { underway }]) => underway.size > 0),
  },
  eventually: { complete: isComplete },
};
