/** Where a program is meant to behave differently than on the last release. */
import type { Mode, Outcomes } from './programs.ts';

export interface Difference {
  readonly program: string;
  readonly modes: readonly Mode[];
  /** The outcomes that differ, as the working tree must give them. */
  readonly now: Outcomes;
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [];
