import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { CHROMIUM, skip, startStudio } from '../../support/servers/studio-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

/** Request budget for a lesson: the page, its style sheet and code, the same for its worker, and the source. */
const REQUESTS_MAX = 12;

async function newPage(t: TestContext, options: BrowserContextOptions = {}): Promise<Page> {
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options });
  page.setDefaultTimeout(PATIENCE_MS);
  return page;
}

const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();

test("the home page's demo elects a new leader after a crash, and stops while paused, hidden or left", {
  skip,
}, async (t) => {
  const page = await newPage(t);
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(60_000);
  await page.goto(await startStudio(t, []));
  const writes = async (): Promise<number> => Number(await page.locator('.writes').textContent());
  const writesDuring = async (ms: number): Promise<number> => {
    await page.clock.runFor(200);
    const before = await writes();
    await page.clock.runFor(ms);
    return (await writes()) - before;
  };
  await page.getByText(/is the leader of term 1/).waitFor();
  await page.locator('.server.leader').dispatchEvent('click');
  await page.getByText('There is no leader').waitFor();
  assert.ok((await writesDuring(25_000)) > 1);
  await page.getByText(/is the leader of term [2-9]/).waitFor();
  await press(page, /^Restart [a-e]$/);
  await page.locator('.server.down').waitFor({ state: 'detached' });

  await press(page, 'Pause');
  assert.equal(await writesDuring(8_000), 0);
  await press(page, 'Play');
  assert.ok((await writesDuring(8_000)) > 0);
  await page.evaluate("Object.defineProperty(document, 'hidden', { value: true }), null");
  assert.equal(await writesDuring(8_000), 0);

  await page.getByRole('link', { name: 'Labs', exact: true }).click();
  await page.getByText('coterie lab new rpc --lang python').waitFor();
  await page.clock.runFor(200);
  await page.evaluate('window.frames_ = 0; window.requestAnimationFrame = () => (window.frames_ += 1); null');
  await page.clock.runFor(1_000);
  assert.equal(await page.evaluate('window.frames_'), 0);
});

test('with reduced motion, the demo cluster waits for the visitor, and no message is animated', { skip }, async (t) => {
  const page = await newPage(t, { reducedMotion: 'reduce' });
  await page.goto(await startStudio(t, []));
  await page.getByRole('button', { name: 'Play' }).waitFor();
  await press(page, 'Crash the leader');
  await page.getByText(/is the leader of term [2-9]/).waitFor();
  assert.equal(await page.locator('.ring circle').count(), 0);
});

const PICTURE = `
export const picture = (world) => {
  const greetings = world.all(Greeter).reduce((sum, [, node]) => sum + node.greetings, 0);
  if (greetings === 1) throw new Error('one is not enough');
  return { width: 200, height: 20, shapes: [{ type: 'text', x: 0, y: 10, text: '<b>' + greetings + '</b>' }] };
};`;

test("the page's example runs, draws its own diagram, and finds a violation within a fault budget", {
  skip,
}, async (t) => {
  const page = await newPage(t);
  await page.goto(`${await startStudio(t, [])}#own`);
  const cwd = temporaryDirectory(t);
  await writeFile(join(cwd, 'hello.mjs'), (await page.locator('pre').first().textContent()) + PICTURE);
  await page.goto(await startStudio(t, ['hello.mjs'], { cwd }));
  await page.locator('.drawing text', { hasText: '<b>0</b>' }).waitFor();
  await page.locator('.take.deliver').first().click();
  await page.getByText('The picture cannot be drawn at this step: one is not enough').waitFor();
  await page.locator('.take.deliver').first().click();
  await page.locator('.drawing text', { hasText: '<b>2</b>' }).waitFor();

  await page.keyboard.press('ArrowLeft');
  await press(page, 'Check from here');
  await page.getByText(/No violation.*No faults were tried/).waitFor();
  await press(page, 'Fault budget');
  await page.getByLabel('Timers that fire').fill('2');
  await page.getByLabel('Lost messages').fill('3');
  await press(page, 'Run the check');
  await page.getByText(/up to 3 drops.*at most 2 timers/).waitFor();
  await press(page, 'Fault budget');
  await page.getByLabel('Duplicated messages').fill('1');
  await press(page, 'Run the check');
  await page.getByText("'once' is violated").waitFor();
});

test('check, replay and the studio number a step alike, and show its nondeterministic choice', { skip }, async (t) => {
  const file = join(temporaryDirectory(t), 'commit.trace');
  const checked = await runRecorded(['check', 'two-phase-commit', '--mistake', '--trace', file]);
  assert.match(checked.stdout, /after 8 steps.* 4\. a receives [^\n]*choosing false/s);
  const replayed = await runRecorded(['replay', file]);
  assert.match(replayed.stdout, /: 8 steps.* step 4 {2}a receives [^\n]*choosing false/s);
  const page = await newPage(t);
  await page.goto(await startStudio(t, [file, '--step', '4']));
  await page.locator('.count', { hasText: '4 of 8' }).waitFor();
  await page.locator('.headline', { hasText: 'choosing false' }).waitFor();
  for (const step of [3, 2, 1, 0]) {
    await page.keyboard.press('ArrowLeft');
    await page.waitForURL(new RegExp(`step=${step}&`));
  }
  await page.locator('.take', { hasText: 'chooses false' }).first().waitFor();
});

test('a scenario of the store opens at its first crash, and its panels fit the window', { skip }, async (t) => {
  const page = await newPage(t);
  await page.goto(await startStudio(t, ['leader-crash', '--seed', '7']));
  await page.locator('.headline', { hasText: 'crashes' }).waitFor();
  await page.locator('.drawing', { hasText: 'down' }).waitFor();
  const clipped = `[...document.querySelectorAll('html, .next, .properties, .overview')]
    .filter((each) => each.scrollHeight > each.clientHeight + 1 || each.scrollWidth > each.clientWidth + 1)
    .map((each) => each.className)`;
  assert.deepEqual(await page.evaluate(clipped), []);
  await page.setViewportSize({ width: 390, height: 844 });
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
});

test("a store's run shows its progress while it loads, also when it replaces another run", { skip }, async (t) => {
  const page = await newPage(t);
  const address = await startStudio(t, ['bully']);
  await page.goto(address);
  await page.locator('.steps').waitFor();
  await page.evaluate(`
    globalThis.shown = [];
    new MutationObserver(() => {
      const said = document.getElementById('said');
      if (said !== null) shown.push({ text: said.textContent, value: said.querySelector('progress').value });
    }).observe(document.body, { childList: true, subtree: true });
    location.hash = '#run=leader-crash.jsonc&seed=7&step=3500';`);
  await page.getByRole('heading', { name: 'leader-crash' }).waitFor();
  const shown = await page.evaluate('shown');
  for (const phase of [/^Simulating leader-crash, seed 7: \d+ %/, /^Replaying step [\d,]+ of 3,500/]) {
    const values = shown.filter(({ text }) => phase.test(text)).map(({ value }) => value);
    assert.ok(values[0] > 0 && values.at(-1) > values[0], `${phase}: ${values}`);
  }
  assert.equal(await page.locator('#said').count(), 0);
});

test('a lesson loads in a few requests', { skip }, async (t) => {
  const page = await newPage(t);
  const requests: string[] = [];
  page.on('request', (request) => requests.push(request.url()));
  await page.goto(`${await startStudio(t, [])}#lesson=raft`);
  await page.locator('.lesson').waitFor();
  await page.waitForLoadState('networkidle');
  assert.ok(requests.length <= REQUESTS_MAX, requests.join('\n'));
});

test('the questions page grades an answer, and shows no result before the answer is given', { skip }, async (t) => {
  const page = await newPage(t);
  const address = await startStudio(t, []);
  const result = page.locator('.answers, .questions pre');
  const answer = async (verdict: string, ...chosen: string[]): Promise<void> => {
    await page.locator('.assumptions').waitFor(); // the search has ended
    assert.equal(await result.count(), 0);
    for (const each of chosen) await page.getByLabel(each, { exact: true }).check();
    await press(page, 'Show the result');
    await result.waitFor();
    assert.equal((await page.locator('.verdict p').allInnerTexts()).join(' | '), verdict);
  };
  await page.goto(new URL('questions.html#8', address).href);
  await answer('Right. Your answer: no', 'no');
  await press(page, /two of three messages/);
  await answer('Wrong. Your answer: no', 'no');
  await press(page, /^At most once, and both PUTs succeed/);
  await answer('Wrong. Your answer: 100 | Missing: 1 | Not possible: 100', '100');
  await page.getByLabel('Caller deadline').selectOption('may time out');
  await answer('Right. Your answer: 1', '1');

  await page.getByLabel('Call semantics').selectOption('maybe');
  await page.getByLabel('Call semantics').selectOption('at least once');
  await answer('Right. Your answer: 100, 1', '1', '100');
  await page.getByRole('button', { name: '100 new' }).waitFor();
  await press(page, 'Reset');
  assert.equal(await result.count(), 0);
  await press(page, 'Skip');
  await result.waitFor();
});
