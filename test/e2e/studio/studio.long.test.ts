import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import type { Loader } from '../../../src/studio/loader.ts';
import { openLink } from '../../../src/studio/open.ts';
import { parseLink } from '../../../src/studio/run-link.ts';
import { MAIN } from '../../support/paths.ts';
import { CHROMIUM, skip, startStudio } from '../../support/servers/studio-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

test('a failing seed is served as its shrunk run and opens at the violation', async (t) => {
  const address = new URL(await startStudio(t, ['ricart-agrawala', '--mistake', '--seed', '1']));
  const loader: Loader = {
    module: (name) => import(`../../../src/protocols/${name.includes('/') ? name : `${name}/index`}.ts`),
    text: async (name) => (await fetch(new URL(name, address))).text(),
  };
  const run = await openLink(await parseLink(address.hash), loader, () => Promise.reject());
  assert.deepEqual(run.branch.violations, [{ at: run.at, property: 'alone', reason: 'a and c are inside at once' }]);
});

test('a saved run is served, also if its name has a space', async (t) => {
  const directory = temporaryDirectory(t);
  const file = join(directory, 'a run.trace');
  await promisify(execFile)(process.execPath, [MAIN, 'sim', 'ricart-agrawala', '--seed', '1', '--trace', file]);
  const { status } = await fetch(new URL('a run.trace', await startStudio(t, [file])));
  assert.equal(status, 200);
});

test('the size picker opens a new run with the same injected bug and seed', { skip }, async (t) => {
  const address = await startStudio(t, ['ricart-agrawala', '--mistake', '--nodes', '2']);
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(address);
  const picker = page.getByLabel('Number of members');
  await page.locator('.properties').getByText('are inside at once').waitFor();
  assert.equal(await picker.inputValue(), '2');
  await picker.selectOption('4');
  await page.waitForURL(/#run=ricart-agrawala\/mistake@4&.*edits=/);

  await page.goto(new URL('#run=ricart-agrawala&seed=3', address).href);
  await page.locator('.goal').getByText('mutual exclusion').waitFor();
  await picker.selectOption('7');
  await page.waitForURL(/#run=ricart-agrawala@7&seed=3&step=/);
  assert.equal(await picker.inputValue(), '7');

  await page.goto(new URL('#run=paxos@7', address).href);
  await page.getByRole('region', { name: 'Restrictions' }).getByText('acceptors').waitFor();
  await page.getByRole('link', { name: 'Open a simulated run instead' }).click();
  await page.waitForURL(/#run=paxos@7&seed=1&step=/);
  assert.equal(await page.getByRole('region', { name: 'Restrictions' }).count(), 0);

  await page.goto(new URL('#run=decentralized-mutex', address).href);
  await page.getByRole('region', { name: 'Restrictions' }).getByText('makes one attempt').waitFor();

  await page.goto(new URL('#run=bully@7', address).href);
  await page.getByRole('button', { name: 'g crashes' }).click();
  await page.getByRole('button', { name: 'g stays down' }).click();
  await page.getByRole('region', { name: 'Steps' }).getByText('stays down').waitFor();

  await page.goto(new URL('#run=two-generals', address).href);
  await page.getByText('Fixed size').waitFor();
  await page.goto(new URL('#run=pbft@3', address).href);
  await page.getByRole('alert').getByText('3f + 1').waitFor();
});

test('a counterexample can be branched, model checked from the branch, and reopened by its link', {
  skip,
}, async (t) => {
  const address = await startStudio(t, ['transport', '--mistake']);
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const context = await browser.newContext({ permissions: ['clipboard-read', 'clipboard-write'] });
  const page = await context.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(address);
  const said = page.locator('.notice');
  const here = page.locator('.steps [aria-current]');
  const properties = page.locator('.properties');
  await properties.getByText('heard: pay Ann 100, pay Ann 100').waitFor();

  await page.keyboard.press('ArrowLeft');
  await properties.getByText('asSent holds').waitFor();
  assert.equal(await page.locator('.steps li [tabindex="0"]').count(), 1, 'Tab does not stop at every step');
  await page.keyboard.press('d');
  await page.locator('.choices button:focus').waitFor();
  await page.getByRole('button', { name: /"data".* is lost$/ }).click();
  assert.match((await here.textContent()) ?? '', /data lost/);
  assert.equal(await page.locator('.branches li').count(), 2, 'what the checker found is still there');

  await page.getByRole('button', { name: 'Check from here' }).click();
  await said.getByText(/is violated|No violation/).waitFor();
  await page.getByRole('button', { name: 'Find likely cause' }).click();
  await said.getByText(/is the likely cause|No step up to/).waitFor();

  await page.getByRole('button', { name: 'Share' }).click();
  await said.getByText('Link copied').waitFor();
  const link = await page.evaluate('navigator.clipboard.readText()');
  const other = await browser.newPage();
  await other.goto(String(link));
  assert.equal(await other.locator('.steps [aria-current]').textContent(), await here.textContent());
  assert.equal(await other.locator('.now .count').textContent(), await page.locator('.now .count').textContent());
});

test("a lesson's bug is predicted, reproduced and checked, and a question shows outcomes under other call semantics", {
  skip,
}, async (t) => {
  const address = await startStudio(t, []);
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(`${address}#lessons`);
  await page.getByRole('link', { name: 'Bounded buffer (producer-consumer)' }).click();
  const lesson = page.getByRole('region', { name: 'Lesson' });
  await lesson.getByRole('link', { name: '2. A bug' }).click();
  await lesson.getByRole('button', { name: 'It stores the letter' }).click();
  await lesson.getByText('Correct.', { exact: true }).waitFor();
  // The withheld steps are now part of the run.
  await page.locator('.count', { hasText: /^(\d+) of (?!\1$)/ }).waitFor();
  await lesson.getByRole('button', { name: 'Open the debugger at this step' }).click();
  await page.locator('.properties').waitFor();
  await page.keyboard.press('End');
  await page.locator('.properties').getByText('2 letters are in box').waitFor();

  await lesson.getByRole('link', { name: 'Back to the lesson' }).click();
  await lesson.getByRole('button', { name: 'Start over' }).click();
  await page.locator('.count', { hasText: '0 of 0' }).waitFor();
  await page.locator('.next button', { hasText: 'ann 1' }).first().click();
  await page.locator('.next button', { hasText: 'bob 1' }).first().click();
  await lesson.getByText('You reproduced the bug.').waitFor();
  await lesson.getByRole('link', { name: 'Back to the lesson' }).click();
  await lesson.getByRole('button', { name: 'Check' }).click();
  await lesson.getByText(/No violation in any of [\d,]+ states/).waitFor();
  await lesson.getByRole('link', { name: 'All lessons' }).click();
  await page.getByRole('img', { name: 'predicted, reproduced, checked' }).waitFor();

  await page.getByRole('link', { name: 'Ask the model checker' }).click();
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: '1', exact: true }).waitFor();
  await page.getByLabel('Call semantics').selectOption('at least once');
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: '100 new' }).click();
  await page.getByText('Another copy of PUT(k, 100) arrives only now.').waitFor();
});
