/**
 * A transaction that writes a booking, and cancels, moves and adds jobs. Each attempt of its body writes a different
 * key, which shows whether and when that attempt committed. The results of its calls must be true at exactly that
 * revision.
 */
import assert from 'node:assert/strict';
import type { NewJob, Queue, QueueInTransaction, Store } from '../../../src/exports/coterie.ts';
import { BOOKINGS, type History, hasDelayAt, isUnfinished, stateAt } from './history.ts';
import { codeOf, type Result, type Scenario, type Value } from './scenario.ts';

/** A producer's due times run ahead of its clock by a microsecond for each call. */
const CLOCK_SLACK_MS = 2;

interface JobChange {
  readonly id: string;
  /** The job's new delay, or null to cancel the job. */
  readonly delayMs: number | null;
}

interface Answer extends JobChange {
  /** Whether the call reported that it changed the job, or null if the call was not awaited. */
  readonly isChanged: boolean | null;
  /** When the call began, on the producer's wall clock. */
  readonly fromMs: number;
}

interface Run {
  readonly key: string;
  readonly answers: Answer[];
}

export async function changeBooking(
  scenario: Scenario,
  store: Store,
  queue: Queue<Value, Result>,
  ids: readonly string[],
  added: readonly NewJob<Value>[],
): Promise<void> {
  const { random, faults, removals, checks, history } = scenario;
  const changes = ids.map((id) => ({ id, delayMs: random.pick([null, null, 0, 300, 1_500]) }));
  const [isAwaited, isDeclined] = [random.chance(0.7), random.chance(0.15)];
  for (const { id, delayMs } of changes)
    if (delayMs === null && !isDeclined) removals.push({ call: 'cancel', id, from: faults.revision });
  const runs: Run[] = [];
  const committing = store.transact(async (tx) => {
    const run: Run = { key: `${BOOKINGS}${added[0].value.serial}/${runs.length}`, answers: [] };
    runs.push(run);
    tx.put(run.key, '');
    queue.in(tx).addMany(added);
    const calls = changes.map((change) => call(store, queue.in(tx), change, run, isAwaited));
    if (isAwaited) await Promise.all(calls);
    await store.clock.wait(random.pick([0, 20, 300]));
    if (isDeclined) throw Object.assign(new Error('declined'), { code: 'declined' });
  });
  const outcome = await committing.then(() => 'committed', codeOf);
  checks.push(() => checkRuns(history, runs, outcome, added));
  if (outcome !== 'declined') await committing;
}

/**
 * Cancels or moves a job. A call that is not awaited gets no rejection handler, so its failure fails the transaction,
 * and its result stays unknown.
 */
async function call(
  { clock }: Store,
  jobs: QueueInTransaction<Value>,
  change: JobChange,
  run: Run,
  isAwaited: boolean,
): Promise<void> {
  const fromMs = clock.date().getTime();
  const answer = change.delayMs === null ? jobs.cancel(change.id) : jobs.changeDelay(change.id, change.delayMs);
  run.answers.push({ ...change, isChanged: isAwaited ? await answer : null, fromMs });
}

function checkRuns(history: History, runs: readonly Run[], outcome: string, added: readonly NewJob<Value>[]): void {
  const committed = runs.filter(({ key }) => history.bookings.has(key));
  const isUnknown = outcome === 'unknownOutcome' || outcome === 'answerGone';
  const mayHaveCommitted = outcome === 'committed' || (isUnknown && committed.length > 0);
  assert.deepEqual(committed, mayHaveCommitted ? runs.slice(-1) : [], `the wrong runs committed after ${outcome}`);
  const revision = history.bookings.get(committed[0]?.key);
  for (const { value } of added)
    assert.equal(history.jobs.get(value.serial)?.steps[0].revision, revision, `job ${value.serial} left its booking`);
  if (revision === undefined) return;
  for (const answer of committed[0].answers) {
    const claim = `${JSON.stringify(answer)} in the transaction at ${revision}`;
    assert.ok(isTrueAt(history, answer, revision), `untrue: ${claim}\n${history.describe(answer.id)}`);
  }
}

function isTrueAt(history: History, { id, delayMs, isChanged, fromMs }: Answer, revision: number): boolean {
  const job = history.jobAt(id, revision - 1);
  if (job === undefined) return isChanged !== true;
  const canChange = delayMs === null ? isUnfinished(stateAt(job, revision - 1)) : hasDelayAt(job, revision - 1);
  if (isChanged !== null && isChanged !== canChange) return false;
  const written = job.dueTimes.find((each) => each.revision === revision);
  if (!canChange) return written === undefined && stateAt(job, revision) === stateAt(job, revision - 1);
  if (delayMs === null) return stateAt(job, revision) === 'cancelled';
  if (delayMs === 0) return written?.dueMs === null && stateAt(job, revision) === 'waiting';
  const calledAtMs = (written?.dueMs ?? Number.NaN) - delayMs;
  return calledAtMs >= fromMs && calledAtMs <= fromMs + CLOCK_SLACK_MS;
}
