/** What the console adds to the cluster page: the problems of queues and crons. */
import type { Content } from '../../kernel/html/template.ts';

export interface DataProblems {
  /** Each is a sentence with a link. */
  readonly found: readonly Content[];
  /** Each is a sentence that says what was not checked, and why. */
  readonly unchecked: readonly Content[];
}

export function notChecked(reason: string, what = 'Queues and crons'): DataProblems {
  return { found: [], unchecked: [`${what} were not checked: ${reason}.`] };
}
