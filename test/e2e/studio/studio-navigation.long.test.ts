/** Browser tests of the studio's URLs, keyboard shortcuts and layout. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { skip, startStudio } from '../../support/servers/studio-process.ts';
import { openPage } from './open-page.ts';

const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 390, height: 844 };

const waitForCount = (page: Page, text: string): Promise<void> =>
  page.locator('.count', { hasText: new RegExp(`^${text}`) }).waitFor();

/** Opens the Paxos counterexample, and creates a second branch by dropping a message before its last step. */
async function openTwoBranches(t: TestContext): Promise<Page> {
  const page = await openPage(t, await startStudio(t, ['paxos', '--mistake']));
  await page.setViewportSize(LAPTOP);
  await waitForCount(page, '16 of 16');
  await page.keyboard.press('ArrowLeft');
  await page.locator('.take.lose').first().click();
  await page.locator('.branches li').nth(1).waitFor();
  return page;
}

test('a reload and a shared link keep every branch, and the comparison', { skip }, async (t) => {
  const page = await openTwoBranches(t);
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.keyboard.press('Home');
  await page.keyboard.press('r');
  await page.locator('.branches li').nth(2).waitFor();
  await page.locator('.branches li').nth(1).getByRole('button').first().click();
  await page.keyboard.press('c');
  await page.locator('.comparison canvas').waitFor();
  const view = async (): Promise<string[]> => {
    await page.locator('.branches').waitFor();
    return page.locator('.branches li, .branches [aria-current], .count, .comparison p').allTextContents();
  };
  const before = await view();
  await page.keyboard.press('y');
  await page.getByText('Link copied').waitFor();
  const link = await page.evaluate('navigator.clipboard.readText()');
  await page.reload();
  assert.deepEqual(await view(), before);
  await page.goto('about:blank');
  await page.goto(link);
  assert.deepEqual(await view(), before);

  // Going to a URL from before the branches were made, as with the Back button, keeps all branches.
  await page.goto(new URL('#run=paxos/mistake&step=0', link).href);
  await page.waitForURL(/branches=/);
  await page.reload();
  await page.locator('.branches li').nth(2).waitFor();

  // Branch numbers in a link refer to the link's own branches, and this tab has more branches than the link.
  const [root, , random] = /branches=([^&]*)/.exec(link)[1].split(';');
  await page.goto(new URL(`#run=paxos/mistake&compare=1&edits=${root}&branches=${root};${random}`, link).href);
  assert.match(await page.locator('.comparison p').textContent(), /^Below: random,/);
});

test('a link to another initial state loads in a tab that already shows the same protocol', { skip }, async (t) => {
  const address = `${await startStudio(t, [])}#run=version-vectors/mistake&step=0`;
  const page = await openPage(t, `${address}&edits=0:start:2`);
  await page.waitForURL(/node=/);
  await page.goto(`${address}&edits=0:start:3`);
  await page.waitForURL(/node=/);
  assert.match(page.url(), /edits=0:start:3$/);
});

test('a reload during the first search restarts the search', { skip }, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, address);
  await page.evaluate(`{
    const post = Worker.prototype.postMessage;
    Worker.prototype.postMessage = function (request) { if (request.job.type !== 'search') post.call(this, request); };
  }`);
  await page.goto(`${address}#run=paxos/mistake`);
  await page.getByText('Model checking from').waitFor();
  await page.getByRole('tab', { name: 'b', exact: true }).click();
  await page.reload();
  await page.locator('.count').waitFor();
  await page.locator('.notice').getByText('is violated').waitFor();
});

test('a URL that cannot be opened shows the reason, and the next URL opens', { skip }, async (t) => {
  const page = await openTwoBranches(t);
  await page.waitForURL(/lose/);
  const address = page.url();
  await page.goto(address.replace(/step=\d+/, 'step=99'));
  await page.getByRole('alert').getByText('step must be between 0 and 16').waitFor();
  assert.match(page.url(), /step=99/);
  await page.goto(address.replace(/step=\d+/, 'step=5'));
  await waitForCount(page, '5 of 16');
  await page.goto(new URL('#trace=AAAA', address).href);
  await page.getByRole('alert').getByText('The link is damaged').waitFor();
});

test('keyboard shortcuts scroll, leave the filter field, open a disclosure and undo', { skip }, async (t) => {
  const page = await openTwoBranches(t);
  await page.keyboard.press('/');
  await page.keyboard.press('Escape');
  await page.keyboard.press('ArrowLeft');
  await waitForCount(page, '15 of 16');

  await page.locator('.now summary').press(' ');
  await page.locator('.now details[open]').waitFor();
  const selected = await page.locator('.state [aria-selected="true"]').textContent();
  await page.locator('.source ol').press('Home');
  await page.waitForFunction("document.querySelector('.source ol').scrollTop === 0");
  await page.keyboard.press('ArrowDown');
  await page.waitForFunction("document.querySelector('.source ol').scrollTop > 0");
  assert.equal(await page.locator('.state [aria-selected="true"]').textContent(), selected);
  await waitForCount(page, '15 of 16');

  await page.keyboard.press('u');
  await page.locator('.branches li').first().locator('[aria-current]').waitFor();
  for (let count = 0; count < 3; count += 1) await page.keyboard.press('u');
  await waitForCount(page, '0 of 16');
});

test('two branches fit the window of a laptop and of a phone', { skip }, async (t) => {
  const page = await openTwoBranches(t);
  await page.keyboard.press('c');
  await page.keyboard.press('s');
  await page.locator('.notice').getByText(/iolat/).waitFor();
  for (const size of [LAPTOP, PHONE]) {
    await page.setViewportSize(size);
    const [upper, lower, controls] = await Promise.all(
      (await page.locator('.space canvas, .now').all()).map((each) => each.boundingBox()),
    );
    const boxes = JSON.stringify({ upper, lower, controls });
    assert.ok(upper.height >= 150 && Math.abs(upper.height - lower.height) < 2, boxes);
    assert.ok(upper.y + upper.height <= lower.y && lower.y + lower.height <= controls.y + 1, boxes);
    assert.ok(size === PHONE || controls.y + controls.height <= size.height, boxes);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), size.width);
  }
});

test('the next events can be chosen below two branches of six nodes', { skip }, async (t) => {
  const page = await openPage(t, `${await startStudio(t, [])}#run=dining-philosophers/mistake`);
  await page.setViewportSize(LAPTOP);
  await waitForCount(page, '9 of 9');
  for (const key of ['Home', 'r', 'Home', 's']) await page.keyboard.press(key);
  await page.locator('.notice').getByText('is violated').waitFor();
  await page.getByRole('button', { name: 'Compare' }).click();
  await page.keyboard.press('Home');
  const { x, y, height } = await page.locator('.inbox button').first().boundingBox();
  assert.ok(await page.evaluate(`document.elementFromPoint(${x + 9}, ${y + height - 3}).closest('.inbox') !== null`));
});

test("a run of the store marks the leader, and lists the replicas' states first", { skip }, async (t) => {
  const page = await openPage(t, 'about:blank');
  await page.addInitScript(`{
    const { fillText } = CanvasRenderingContext2D.prototype;
    globalThis.labels = new Set();
    CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) { labels.add(text); fillText.call(this, text, ...rest); };
  }`);
  await page.setViewportSize(LAPTOP);
  await page.goto(await startStudio(t, ['leader-crash', '--seed', '7']));
  await page.waitForFunction("labels.has('leader')");
  await page.getByRole('tab', { name: 'All nodes' }).click();
  const heads = await page.locator('.table thead').first().locator('th').allTextContents();
  assert.deepEqual(heads, ['replica', 'a', 'b']);
});
