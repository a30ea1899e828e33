import { assert } from '../../kernel/assert.ts';
import { counted } from '../../runtimes/check/counted.ts';
import type { Cut, Result } from '../../runtimes/check/result.ts';
import { describeLeftOut, describeScope, hasFaults, type Scope } from '../../runtimes/check/scope.ts';

/** The result of a search that found no violation. */
export interface NothingFound {
  readonly type: 'nothing';
  /** Whether the search covered its whole scope, rather than stopping at the studio's limit on states. */
  readonly isAll: boolean;
  readonly states: number;
  readonly scope: Scope;
  /** Whether the module's `prune` function kept the search from expanding some states. */
  readonly isPruned: boolean;
  /** How a catalogue entry restricts the search. The debugger shows that in a bar instead. */
  readonly restrictions?: string | null;
}

export function nothingFound({
  scope,
  states,
  cuts,
}: Pick<Result<unknown, unknown>, 'scope' | 'states' | 'cuts'>): NothingFound {
  assert(scope !== undefined, 'the search of a process model must have a scope');
  const isCutBy = (cause: Cut['by']): boolean => cuts.some(({ by }) => by === cause);
  return { type: 'nothing', isAll: !isCutBy('states'), states, scope, isPruned: isCutBy('prune') };
}

/** Describes a search that found no violation: how many states it covered, with which faults and within which bounds. */
export function describeNothingFound(
  { isAll, states, scope, isPruned, restrictions }: NothingFound,
  where = '',
): string {
  const count = `${counted(states, 'state')}${where}`;
  return [
    ...describeLeftOut(scope),
    isAll ? `No violation in any of ${count}.` : `No violation in the first ${count}. The search stopped at its limit.`,
    ...(restrictions ? [`Restricted at this size: ${restrictions}`] : []),
    ...describeScope(scope),
    ...(isPruned ? ['The module prunes some states.'] : []),
    ...(hasFaults(scope) || scope.faultsLeftOut
      ? []
      : ['To add a fault on the command line, run coterie check with --faults crashes=1.']),
  ].join(' ');
}
