/** The studio's verdicts, and the credit that a lesson gives, in a browser. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { skip, startStudio } from '../../support/servers/studio-process.ts';
import { openPage } from './open-page.ts';

const press = (page: Page, name: string | RegExp): Promise<void> => page.getByRole('button', { name }).first().click();

async function goToStep(page: Page, step: number): Promise<void> {
  await page.keyboard.press('Home');
  for (let count = 0; count < step; count += 1) await page.keyboard.press('ArrowRight');
  await page.locator('.count', { hasText: new RegExp(`^${step} of`) }).waitFor();
}

/** Answers a lesson's question, and goes on to the debugger. */
async function openBug(page: Page, address: string, name: string, button: string): Promise<void> {
  await page.goto(`${address}#lesson=${name}&part=bug`);
  await page.locator('.options button').first().click();
  await press(page, button);
  await page.getByText('To reproduce the bug').waitFor();
}

const storedProgress = async (page: Page) => JSON.parse(await page.evaluate("localStorage.getItem('coterie-course')"));

test('a verdict names the step to which it applies', { skip }, async (t) => {
  const page = await openPage(t, await startStudio(t, ['paxos', '--mistake']));
  const notice = page.locator('.notice');
  await notice.getByText('is violated').waitFor();
  await goToStep(page, 0);
  assert.match(await notice.textContent(), /^'agreement' is violated at step 16\./);

  await goToStep(page, 12);
  for (const node of ['a', 'b']) await press(page, new RegExp(`"accept".* from y to ${node} is lost`));
  await press(page, 'Check from here');
  await notice.getByText('No violation').waitFor();
  await goToStep(page, 12);
  assert.match(await notice.textContent(), /reachable from step 14\./);
  await page.locator('.branches').getByText('agreement at step 16').waitFor();
});

test('the step marked as the likely cause precedes the violation', { skip }, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, address);
  for (const [name, violation] of [
    ['paxos', 16],
    ['two-phase-commit', 8],
  ]) {
    await page.goto(`${address}#run=${name}/mistake`);
    await page.locator('.count', { hasText: `${violation} of ${violation}` }).waitFor();
    await press(page, 'Find likely cause');
    const text = await page
      .locator('.notice')
      .getByText(/% of random runs/)
      .textContent();
    const cause = Number(/^Step (\d+) is the likely cause/.exec(text)?.[1]);
    assert.ok(cause > 0 && cause < violation, text);
  }
});

test('a deadlock and an endless loop are marked, also after a reload', { skip }, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, address);
  for (const [name, reason] of [
    ['dining-philosophers', 'the run can end at step 9'],
    ['heartbeat', 'the run can loop from step 13'],
  ]) {
    await page.goto(`${address}#run=${name}/mistake`);
    await page.waitForURL(/edits=/);
    await page.reload();
    for (const pane of ['.properties', '.now']) await page.locator(`${pane} .broken`, { hasText: reason }).waitFor();
    await page.locator('.steps .broken [aria-current]').waitFor();
    await page.keyboard.press('ArrowLeft');
    await page.locator('.properties .broken').waitFor({ state: 'detached' });
  }
});

test('a lesson gives credit for its bug, and not for another violation or for opening a link', { skip }, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, address);
  await openBug(page, address, 'two-generals', 'Open the debugger at this step');
  await goToStep(page, 3);
  for (const node of ['first', 'second']) await press(page, `'dawn' fires at ${node}`);
  await page.getByText('You reproduced the bug.').waitFor();

  await openBug(page, address, 'dining-philosophers', 'Start over');
  for (const number of [1, 2, 3]) await press(page, new RegExp(`from philosopher${number} .* is lost`));
  await page.getByText("This violation is not the lesson's bug").waitFor();

  await page.goto(`${address}#run=mailbox/mistake`);
  await page.getByText(/This run shows the bug|You reproduced/).waitFor();
  await page.waitForURL(/edits=/);
  await page.keyboard.press('ArrowRight'); // the run is at its end already
  await page.goto(`${page.url()}&only=box`);
  await page.waitForFunction("document.getElementById('filter').value === 'box'");
  assert.match(await page.locator('.lesson-bar p').textContent(), /^This run shows the bug/);
  const stages = { 'two-generals': ['predicted', 'broken'], 'dining-philosophers': ['predicted'] };
  assert.deepEqual(await storedProgress(page), stages);
  await goToStep(page, 0);
  for (const sender of ['bob', 'ann']) await press(page, new RegExp(`^box receives .* from ${sender}$`));
  await page.getByText('You reproduced the bug.').waitFor();
});

test("a search started by a link earns no lesson credit if it finishes after the student's first move", {
  skip,
}, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, address);
  await page.evaluate(`{
    const post = Worker.prototype.postMessage;
    Worker.prototype.postMessage = function (request) {
      if (request.job.type === 'search') globalThis.startSearch = () => post.call(this, request);
      else post.call(this, request);
    };
  }`);
  await page.goto(`${address}#run=paxos/mistake`);
  await page.locator('.take.lose').first().click();
  await page.evaluate('startSearch()');
  await page.locator('.notice').getByText('is violated').waitFor();
  assert.match(await page.locator('.lesson-bar p').textContent(), /^This run shows the bug/);
});

test('a simulated run earns lesson credit, and a search from its violation reports it as already violated', {
  skip,
}, async (t) => {
  const page = await openPage(t, await startStudio(t, ['dining-philosophers', '--mistake', '--seed', '1']));
  await page.getByText('This run shows the bug').waitFor();
  for (const key of ['ArrowLeft', 'ArrowRight']) await page.keyboard.press(key);
  await page.getByText('You reproduced the bug.').waitFor();
  await press(page, 'Check from here');
  const verdict = await page.locator('.notice').getByText('No violation').textContent();
  assert.match(verdict, /^'allHaveEaten' is already violated at step /);
});

test('progress from two tabs is added to the progress that was stored before', { skip }, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, address);
  await page.evaluate(`localStorage.setItem('coterie-course', '{"paxos":["predicted","broken","checked"]}')`);
  await page.goto(`${address}#lesson=mailbox&part=bug`);
  await page.reload();
  const [other] = await Promise.all([page.waitForEvent('popup'), page.evaluate("open('#lesson=cap&part=bug'), null")]);
  for (const tab of [page, other]) await tab.locator('.options').waitFor();
  for (const tab of [page, other]) await tab.locator('.options button').first().click();
  await page.getByRole('link', { name: 'All lessons' }).click();
  await page.getByRole('img', { name: 'predicted', exact: true }).nth(1).waitFor();
  assert.deepEqual(Object.keys(await storedProgress(page)).sort(), ['cap', 'mailbox', 'paxos']);
  await page.getByRole('img', { name: 'predicted, reproduced, checked' }).waitFor();
});
