// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { formatTrace, type Trace } from '../exports/kernel.ts';
import { lastStepNumber, positionAfterStep } from '../lab/scenarios/step-numbers.ts';
import { finish } from '../lab/scenarios/trial.ts';
import { findLargestJump, oddsUpTo } from './analysis/likely.ts';
import { searchFrom } from './analysis/search.ts';
import { tracedSeed } from './analysis/simulate.ts';
import { loadSized } from './load-sized.ts';
import { type Loader, trialOf } from './loader.ts';
import { goToPlace, openLink } from './open.ts';
import { formatLink, linkTo, NO_LINK, parseLink } from './run-link.ts';
import { StepKind } from './views/timeline.ts';

const LOADER: Loader = {
  module: (subject) =>
    loadSized(subject, (name) => import(`../protocols/${name.includes('/') ? name : `${name}/index`}.ts`)),
  text: (name) => readFile(new URL(`../../scenarios/${name}`, import.meta.url), 'utf8'),
};

async function simulate(name: string, seed: number): Promise<Trace> {
  return finish(tracedSeed(await trialOf(name, LOADER), seed));
}

const FOUND =
  '#run=transport/mistake&step=5&edits=4:twice:client.1,deliver:bank.1,twice:client.3,deliver:client.1,deliver:client.3';

test('what a search finds is a run whose link leads to the same moment', async () => {
  const run = await openLink({ ...NO_LINK, run: 'transport/mistake' }, LOADER, simulate);
  const start = run.at;
  const search = searchFrom(run);
  let next = search.next();
  while (!next.done) next = search.next();
  assert.ok(next.value.type === 'found' && next.value.property === 'asSent');
  run.goTo(start);
  for (const name of next.value.choices) run.take({ name });
  assert.equal(run.branch.violations[0]?.at, run.at);
  assert.equal(await linkTo(run, { ...NO_LINK, run: 'transport/mistake' }), FOUND);
  const again = await openLink(await parseLink(FOUND), LOADER, simulate);
  assert.deepEqual([again.branch.trace, again.at], [run.branch.trace, run.at]);
});

test('a trace travels in a link, with what is selected', async () => {
  const run = await openLink(await parseLink(FOUND), LOADER, simulate);
  const link = { ...NO_LINK, trace: formatTrace(run.branch.trace), at: 7, node: 'bank', only: 'a & b, "c"' };
  const read = await parseLink(await formatLink(link));
  assert.deepEqual(read, link);
  const again = await openLink(read, LOADER, simulate);
  assert.deepEqual([again.branch.trace.steps, again.at], [run.branch.trace.steps, 7]);
});

test('a link rebuilds every branch, with its name, and following it again adds none', async () => {
  const opened = { ...NO_LINK, run: 'paxos' };
  const run = await openLink(opened, LOADER, simulate);
  for (let turn = 1; turn <= 30; turn += 1) {
    const branch = run.branches[(turn * 5) % run.branches.length];
    run.goTo(positionAfterStep(branch.trace, (turn * 7) % (lastStepNumber(branch.trace) + 1)), branch);
    if (turn % 4 === 0) run.runRandomly(5);
    else for (const index of [turn, 0]) run.take(run.choices()[index % run.choices().length]);
    const link = await parseLink(await linkTo(run, opened));
    const again = await openLink(link, LOADER, simulate);
    await goToPlace(again, link);
    const [expected, actual] = [run, again].map(({ branches, branch, at }) => ({
      at,
      current: branch.name,
      branches: branches.map(({ name, trace }) => [name, trace]),
    }));
    assert.deepEqual(actual, expected);
  }
  assert.ok(run.branches.length > 10);
});

test('another branch that no longer replays is kept as far as it does', async () => {
  const link = '#run=transport/mistake&edits=4:lose:client.1&branches=4:deliver:client.1,lose:bank.9;4:lose:client.1';
  const run = await openLink(await parseLink(link), LOADER, simulate);
  assert.deepEqual(
    run.branches.map(({ edits }) => edits.length),
    [1, 1],
  );
  assert.equal(run.branch, run.branches[1]);
});

test('a link with an event that is no longer enabled names that event', async () => {
  const link = await parseLink('#run=transport/mistake&edits=4:deliver:client.7');
  await assert.rejects(openLink(link, LOADER, simulate), /deliver:client\.7 is not enabled/);
});

test('random sampling finds the step that made a violation likely', async () => {
  const run = await openLink(await parseLink(FOUND), LOADER, simulate);
  const end = run.at;
  const odds = [...oddsUpTo(run, end)];
  const [first, last] = [0, 5].map((step) => odds.find((each) => each.step === step));
  assert.ok(first !== undefined && last !== undefined && first.failures < last.failures && last.failures === last.runs);
  const jump = findLargestJump(odds);
  assert.equal(jump?.to.step, (jump?.from.step ?? 0) + 1);
});

test('a seed that fails opens where it breaks something', async () => {
  const run = await openLink(await parseLink('#run=ricart-agrawala/mistake&seed=1'), LOADER, simulate);
  const [violation] = run.branch.violations;
  assert.deepEqual([violation?.at, violation?.property], [run.at, 'alone']);
  assert.equal(run.moment().properties.find(({ name }) => name === 'alone')?.holds, false);
});

test('a seed that holds opens at its first fault', async () => {
  const run = await openLink(await parseLink('#run=two-phase-commit&seed=1'), LOADER, simulate);
  const { kind } = run.timeline;
  const faults: readonly number[] = [StepKind.crash, StepKind.fate, StepKind.note];
  assert.ok(run.at > 0);
  assert.equal(
    run.at - 1,
    kind.findIndex((each) => faults.includes(each)),
  );
});

test("a link counts steps as the checker does, and an older link's position opens the same moment", async () => {
  const at = async (position: string): Promise<number> =>
    (await openLink(await parseLink(FOUND.replace('step=5', position)), LOADER, simulate)).at;
  assert.deepEqual([await at('step=0'), await at('step=1'), await at('step=5'), await at('at=11')], [4, 6, 11, 11]);
  for (const step of ['6', '-1', '1.5']) await assert.rejects(at(`step=${step}`), /step must be between 0 and 5/);
  await assert.rejects(at('step=x'), /step must be a number \(got 'x'\)/);
});

test('the values of choose are named in the next events and in the steps of a trace', async () => {
  const run = await openLink(await parseLink('#run=two-phase-commit'), LOADER, simulate);
  const votes = run.choices().filter(({ type, node }) => type === 'deliver' && node === 'a');
  assert.deepEqual(
    votes.map(({ chosen }) => chosen),
    [['true'], ['false']],
  );
  run.take({ name: votes[1]?.name ?? '' });
  const again = await openLink({ ...NO_LINK, trace: formatTrace(run.branch.trace) }, LOADER, simulate);
  assert.match(again.titleOf(again.at), /choosing false$/);
});

test('at a chosen size, any node can be crashed by hand, although the check crashes only one', async () => {
  const run = await openLink({ ...NO_LINK, run: 'raft@7' }, LOADER, simulate);
  const crashes = run.choices().filter(({ text }) => text.endsWith(' crashes'));
  assert.equal(crashes.length, 7);
});

test('a search says if it has pruned runs, because its counterexample then need not be a shortest one', async () => {
  const isPruned = async (run: string) =>
    finish(searchFrom(await openLink({ ...NO_LINK, run }, LOADER, simulate))).isPruned;
  assert.deepEqual([await isPruned('transport/mistake'), await isPruned('decentralized-mutex/mistake')], [false, true]);
});

test('a link with a malformed size says so', async () => {
  await assert.rejects(openLink({ ...NO_LINK, run: 'raft@2.5' }, LOADER, simulate), /must be a positive integer/);
});
