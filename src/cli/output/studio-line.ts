import type { Action } from '../../runtimes/check/process/action.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { ProcessModelOptions } from '../../runtimes/check/process/options.ts';
import type { ProcessModel } from '../../runtimes/check/process/process-model.ts';
import type { Result } from '../../runtimes/check/result.ts';
import { argumentWords, flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import { actionsOf, choicesOf } from '../../studio/analysis/search.ts';
import { startLike } from '../../studio/open.ts';
import { formatEdits } from '../../studio/run-link.ts';
import type { Arguments } from '../arguments.ts';
import { execWords } from '../flags/exec.ts';
import { subjectOf } from '../modules/catalogue.ts';

/** Returns the command that opens the first counterexample in the studio, or the empty string if there is none. */
export function suggestStudio(
  given: Arguments,
  system: ProcessModelOptions<unknown>,
  model: ProcessModel<unknown>,
  { violations }: Result<WorldState, Action>,
): string {
  const violation = violations.find((each) => each.type !== 'goal');
  if (violation === undefined) return '';
  const module = { nodes: system.nodes, check: system };
  const run = startLike(subjectOf(given), module, model, violation.run.start);
  if (choicesOf(run, actionsOf(violation)) === null) return '';
  const variant = given.words(['mistake', 'nodes']);
  return describeStudio(
    shellLine(
      argumentWords(
        [given.at(0)],
        [...variant, ...execWords(given), ...flagWords('edits', formatEdits(run.branch.edits))],
      ),
    ),
  );
}

export function describeStudio(typed: string): string {
  return `\nto view: coterie studio ${typed}\n`;
}
