/** Where a program is meant to behave differently than on the last release. */
import { MODES, type Mode, type Outcomes } from './programs.ts';

export interface Difference {
  readonly program: string;
  readonly modes: readonly Mode[];
  /** The outcomes that differ, as the working tree must give them. */
  readonly now: Outcomes;
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    program: 'calls that cannot do what they say',
    modes: MODES,
    now: {
      unknownOption: 'invalidArgument',
      undefinedCondition: 'invalidArgument',
      noLimit: 'invalidArgument',
      emptyPrefix: 'invalidArgument',
      takenLock: null,
    },
    reason: 'They ignored an argument, acted on every key, or ran without the lock.',
  },
  {
    program: 'a delete and an update with a filter that excludes the entry',
    modes: MODES,
    now: { withoutFunction: { invalidArgument: 1 } },
    reason: 'An unknown option is refused, whatever its value.',
  },
  {
    program: 'a pause of a group, and a list with a limit',
    modes: MODES,
    now: { pause: { ok: 1 } },
    reason: 'A group can be paused.',
  },
];
