import { errorMessage } from '../../../kernel/realms.ts';
import { positionAfterStep, stepNumberAt } from '../../../lab/scenarios/step-numbers.ts';
import { describeOdds, findLargestJump } from '../../analysis/likely.ts';
import { describeNothingFound } from '../../analysis/verdict.ts';
import { checkSolution } from '../../lab/check.ts';
import { LabRun } from '../../lab/lab-run.ts';
import type { Branch } from '../../runs/run.ts';
import { STUDIO_FAULTS, withEachFault } from '../../runs/system.ts';
import { findOdds, searchFromHere, type WorkerTask } from '../ask.ts';
import { type Session, scopeOf } from './session.ts';

/** Model checks from the current step within the session's budgets, and opens the counterexample if there is one. */
export async function check(session: Session): Promise<void> {
  const { run } = session;
  if (run instanceof LabRun) return checkLab(session, run);
  const { branch, at } = run;
  const [budgets, wasRequested] = [session.budgets.value, session.hasActed.value];
  const origin = `step ${session.numberOf(at)}`;
  const onProgress = (states: number): void =>
    showProgress(session, work, `Model checking from ${origin}: ${count(states)} states …`);
  const work = searchFromHere(run, budgets, onProgress);
  showProgress(session, work, `Model checking from ${origin} …`);
  const result = await work.result;
  if (result.type === 'nothing') {
    const follow = (): void => {
      session.goTo(at, branch);
      session.budgets.value = withEachFault(budgets);
      check(session).catch((error) => session.report({ text: errorMessage(error) }));
    };
    const canAddFaults = STUDIO_FAULTS.some((kind) => !budgets[kind]);
    const verdict = describeNothingFound(result, ` reachable from ${origin}`);
    const text = describeKnownViolation(session, branch, at) + verdict;
    session.report({ text, ...(canAddFaults && { link: { label: 'Check with more faults', follow } }) }, branch, at);
    return;
  }
  const { choices, property, isPruned } = result;
  session.showCounterexample({ branch, at }, choices, wasRequested);
  // A run that already ends in its violation may come from the simulator, and need not be a shortest one.
  const found = choices.length === 0 ? '' : `. This is a ${isPruned ? '' : 'shortest '}counterexample from ${origin}`;
  session.report({
    text: `'${property}' is violated at step ${session.numberOf(run.at)}${found}: step back to see why.`,
  });
}

/** Introduces the verdict of a search from position `at` that found nothing, if its branch has a violation. */
function describeKnownViolation(session: Session, branch: Branch, at: number): string {
  const known = branch.violations.find((violation) => violation.at > at) ?? branch.violations[0];
  if (known === undefined) return '';
  const step = `step ${session.numberOf(known.at, branch)}`;
  return known.at > at
    ? `'${known.property}' is still violated at ${step} of this run, which is beyond the search's bounds. Within them: `
    : `'${known.property}' is already violated at ${step} of this run. The search looked only for a further violation: `;
}

async function checkLab(session: Session, run: LabRun): Promise<void> {
  const from = run.nextEvents();
  const known = run.failureFrom(from);
  if (known !== null)
    throw new Error(
      `'${known.property}' is already violated at step ${session.numberOf(known.step)}. Check from an earlier step.`,
    );
  const origin = `step ${session.numberOf(from.at)}`;
  const stopped = new AbortController();
  const work = { stop: () => stopped.abort() };
  showProgress(session, work, `Model checking the solution from ${origin} …`);
  const search = checkSolution(run, from, session.budgets.value);
  let next = await search.next();
  for (; !next.done && !stopped.signal.aborted; next = await search.next())
    showProgress(session, work, `Model checking the solution from ${origin}: ${count(next.value)} states …`);
  if (!next.done || stopped.signal.aborted) return;
  const outcome = next.value;
  if (outcome.type === 'nothing') return session.report({ text: outcome.description }, from.branch, from.at);
  session.notice.value = null;
  session.goTo(from.at, from.branch);
  session.rememberForUndo();
  if (!(await session.execute(() => run.followSteps(outcome.steps)))) return;
  const property = run.failureOf(run.branch)?.property ?? 'a requirement';
  session.report({
    text: `'${property}' is violated at step ${session.numberOf(run.at)}. The model checker found this run from ${origin}: step back to see why.`,
  });
}

/**
 * Finds the step at which a violation became likely, and plots the probabilities as they arrive. It looks at the steps
 * before the branch's violation, or else at those up to the current one.
 */
export async function findCause(session: Session): Promise<void> {
  const { branch, at: asked } = session.run;
  const { trace, violations } = branch;
  const [violation] = violations;
  const end = violation === undefined ? asked : (positionAfterStep(trace, stepNumberAt(trace, violation.at) - 1) ?? 0);
  session.odds.value = null;
  const work = findOdds({ branch, at: end }, ({ at, failures, runs }) => {
    const points = [...(session.odds.value?.points ?? []), { at, share: failures / runs }].sort((a, b) => a.at - b.at);
    session.odds.value = { about: scopeOf(branch), points };
  });
  showProgress(session, work, 'Sampling random runs from earlier steps …');
  const odds = await work.result;
  const cause = findLargestJump(odds)?.to;
  const link = cause && { label: `Go to step ${count(cause.step)}`, follow: () => session.goTo(cause.at) };
  session.report({ text: describeOdds(odds, violation !== undefined), ...(link && { link }) }, branch, asked);
}

function showProgress(session: Session, { stop }: Pick<WorkerTask<unknown>, 'stop'>, text: string): void {
  session.notice.value = { text, stop };
}

function count(number: number): string {
  return number.toLocaleString('en');
}
