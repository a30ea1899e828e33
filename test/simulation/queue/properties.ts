/** Properties that must hold for the complete history of a run. */
import assert from 'node:assert/strict';
import { STALLS_BEFORE_ISOLATION } from '../../../src/store/recipes/queue/worker/recovery/isolation.ts';
import { describeJob, isUnfinished, type Step, type StoredJob, stateAt, WRITES } from './history.ts';
import type { Attempt, Scenario } from './scenario.ts';

/** A period that a job spent in the `active` state. */
interface Claim {
  readonly job: StoredJob;
  readonly step: Step;
  readonly next: Step;
  /** The handler call for this claim, or undefined if no handler was called. */
  readonly attempt: Attempt | undefined;
  /** Whether the worker's key was gone when the claim ended. */
  readonly isOrphan: boolean;
}

const COMPLETING = ['return', 'done', 'doneWith'];
const FENCING = ['jobCancelled', 'jobTimedOut', 'workerClosed'];

export function checkProperties(scenario: Scenario): void {
  const claims = findClaims(scenario);
  for (const claim of claims) checkClaim(scenario, claim);
  for (const job of scenario.history.jobs.values()) {
    checkRemoval(scenario, job);
    checkFailures(scenario, job, claims);
  }
  for (const group of scenario.plan.groups) checkGroupOrder(scenario, group);
}

function findClaims({ history, attempts }: Scenario): Claim[] {
  const unmatched = new Set(attempts);
  const claims = [...history.jobs.values()].flatMap((job) =>
    job.steps.flatMap((step, index) => {
      if (step.worker === undefined) return [];
      const next = job.steps[index + 1];
      const attempt = attempts.find(({ serial, token }) => serial === job.serial && token === step.revision);
      if (attempt !== undefined) unmatched.delete(attempt);
      const isOrphan = (history.workerEnds.get(step.worker) ?? Number.POSITIVE_INFINITY) < next.revision;
      return [{ job, step, next, attempt, isOrphan }];
    }),
  );
  assert.deepEqual([...unmatched], [], 'a handler ran without a claim of its own');
  return claims;
}

function checkClaim({ history }: Scenario, { job, step, next, attempt, isOrphan }: Claim): void {
  const where = `the claim at ${step.revision} of ${describeJob(job)}`;
  const action = attempt?.action ?? 'nothing';
  if (attempt !== undefined && !isOrphan && next.state !== 'cancelled' && next.state !== 'removed') {
    const hasEnded = attempt.ending !== null && attempt.endRevision < next.revision;
    assert.ok(hasEnded, `a job was taken from a live worker's handler: ${where}`);
  }
  const isCompleted = next.state === 'completed';
  const mayComplete = COMPLETING.includes(action) && !FENCING.includes(String(attempt?.ending));
  assert.ok(!isCompleted || mayComplete, `completed after ${action} and ${attempt?.ending}: ${where}`);
  const expected = isCompleted && action !== 'return' ? [next.revision] : [];
  const written = history.writes.get(`${WRITES}${job.serial}/${step.revision}`) ?? [];
  assert.deepEqual(written, expected, `done() wrote at [${written}], but should have at [${expected}]: ${where}`);
}

/** Checks that a job left the queue only by completing, or because a client requested its removal. */
function checkRemoval({ removals }: Scenario, job: StoredJob): void {
  const [before, last] = job.steps.slice(-2);
  if (last.state === 'failed' || (last.state === 'completed' && before.state === 'active')) return;
  const [call, outcome] = before.state === 'failed' ? ['discard', 'discarded'] : ['cancel', 'cancelled'];
  const wasAsked = removals.some(
    (each) => each.call === call && (each.id ?? job.id) === job.id && each.from < last.revision,
  );
  assert.ok(wasAsked && [outcome, 'removed'].includes(last.state), `lost: ${describeJob(job)}`);
}

/** Checks that a job failed only through its own fault, and that each failure added one dead letter. */
function checkFailures({ plan: { options } }: Scenario, job: StoredJob, claims: readonly Claim[]): void {
  const failures = job.steps.filter(({ state }) => state === 'failed').map(({ revision }) => revision);
  const expected = options.deadLetter === undefined ? [] : failures;
  assert.deepEqual(job.deadLetters, expected, `dead letters at [${job.deadLetters}] for ${describeJob(job)}`);
  for (const [index, revision] of failures.entries()) {
    const own = claims.filter(
      (each) => each.job === job && each.step.revision > (failures[index - 1] ?? 0) && each.step.revision < revision,
    );
    if (own.some(({ attempt }) => attempt?.action === 'throwFinal')) continue;
    // A job that also crashes when it runs alone is charged for its earlier crashes.
    const stalls = own.filter(({ isOrphan }) => isOrphan);
    const isCulprit = stalls.slice(STALLS_BEFORE_ISOLATION).some((claim) => mayUseAttempt(claim, claims));
    const used = own.filter((claim) => mayUseAttempt(claim, claims) || (isCulprit && claim.isOrphan)).length;
    assert.ok(
      used >= options.attempts,
      `failed at ${revision} after ${used} of ${options.attempts} attempts: ${describeJob(job)}`,
    );
  }
}

function mayUseAttempt(claim: Claim, claims: readonly Claim[]): boolean {
  if (claim.attempt?.action === 'throw' || claim.attempt?.ending === 'jobTimedOut') return true;
  const hasStalled = ({ isOrphan, next, attempt }: Claim): boolean =>
    isOrphan &&
    (isUnfinished(next.state) || next.state === 'failed') &&
    (attempt === undefined || attempt.ending === null);
  return (
    claim.isOrphan &&
    !claims.some((other) => other !== claim && other.step.worker === claim.step.worker && hasStalled(other))
  );
}

/**
 * Checks that fewer than `groupConcurrency` jobs were ahead of each job when it started. A retried job goes to the end
 * of its group.
 */
function checkGroupOrder({ history, groups, plan }: Scenario, group: string): void {
  const jobs = [...history.jobs.values()].filter(({ serial }) => groups.get(serial) === group);
  const joinedAt = ({ steps }: StoredJob, revision: number): number =>
    steps.findLast((step, index) => step.revision <= revision && (index === 0 || steps[index - 1].state === 'failed'))
      ?.revision ?? 0;
  for (const job of jobs) {
    for (const { revision } of job.steps.filter(({ state }) => state === 'active')) {
      const joined = joinedAt(job, revision);
      const ahead = jobs.filter((other) => {
        const state = stateAt(other, revision);
        if (other === job || !isUnfinished(state)) return false;
        const wasAddedBefore = other.steps[0].revision === joined && other.serial < job.serial;
        return (
          state === 'active' ||
          joinedAt(other, revision) < joined ||
          (joinedAt(other, revision) === joined && wasAddedBefore)
        );
      });
      const message = [`out of turn at ${revision}: ${describeJob(job)}`, ...ahead.map(describeJob)].join('\nbehind ');
      assert.ok(ahead.length < (plan.options.groupConcurrency ?? 1), message);
    }
  }
}
