import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { race } from './scenarios.ts';
import { allIsAnswered } from './spec.ts';
import { system } from './system.ts';

export const variants: Variants = checksOf(entry, {
  /** Two transactions conflict, and both must be answered. */
  termination: { ...system({ ...race, attemptsMax: 3 }), check: { eventually: { allIsAnswered } } },
});
