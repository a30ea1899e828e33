/** Where a program is meant to behave differently than on a release. */
import { MODES, type Mode, type Outcomes } from './programs.ts';

export interface Difference {
  readonly program: string;
  readonly versions: readonly string[];
  readonly modes: readonly Mode[];
  /** The outcomes that differ, as the working tree must give them. */
  readonly now: Outcomes;
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    program: 'a pause of a group, and a list with a limit',
    versions: ['0.9'],
    modes: MODES,
    now: { listed: 1, pause: { invalidArgument: 1 }, isPaused: false },
    reason: 'The pause stopped every group, and the limit applied to each range of keys in place of the total.',
  },
  {
    program: 'fields of its own on a job and on the status of a queue',
    versions: ['0.9'],
    modes: MODES,
    now: { job: ['mine', 'mine', 'mine'], queue: ['mine', 'mine', 'mine'] },
    reason: '0.9 added read-only fields with these names, so the assignments of a program of 0.8 threw.',
  },
];
