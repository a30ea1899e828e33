import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { grade, skipFor, solution } from '../../course/grading.ts';
import { CHROMIUM, skip, startStudio } from '../../support/servers/studio-process.ts';
import { skipWithout } from '../../support/tools.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const CORRECT = 'if body["seq"] > client["seq"]:';
const EXECUTES_RETRIES = 'if body["seq"] >= client["seq"]:';

function statusOfCall(address: URL, headers): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const call = request(new URL('/solution', address), { method: 'POST', headers }, (response) =>
      resolve(response.resume().statusCode),
    );
    call.on('error', reject).end('{"type":"open"}');
  });
}

test('a failed Python solution is debugged with the command that lab test prints', {
  skip: skip || skipWithout('python3'),
}, async (t) => {
  const directory = await solution(t, 'rpc', 'python', [[CORRECT, EXECUTES_RETRIES]]);
  const [{ failure }] = (await grade(directory, '--only', 'search-one-client', '--seed', '3')).tests;
  const words = failure.studio.replace(/^.* studio /, '').split(' ');
  const address = new URL(await startStudio(t, words, { cwd: directory }));

  const allowed = { origin: address.origin, authorization: `Bearer ${address.searchParams.get('token')}` };
  assert.equal(await statusOfCall(address, allowed), 200);
  for (const wrong of [{ authorization: 'Bearer 0' }, { origin: 'http://other.test' }, { host: 'other.test' }])
    assert.equal(await statusOfCall(address, { ...allowed, ...wrong }), 403, JSON.stringify(wrong));

  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const context = await browser.newContext({ permissions: ['clipboard-read', 'clipboard-write'] });
  const page = await context.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  const [notice, explanation] = [page.locator('.notice'), page.locator('.explanation > pre')];
  const check = page.getByRole('button', { name: 'Check from here' });
  const choose = (name) => page.locator('.choices').getByRole('button', { name }).first().click();
  const waitForStep = (text) => page.locator('.steps [aria-current]').filter({ hasText: text }).waitFor();

  await page.goto(address.href);
  await waitForStep(/c1.*result/);
  assert.equal(await explanation.textContent(), `linearizability: ${failure.message}`);
  assert.equal(await page.locator('.history .row .offending').count(), 1);
  await page.locator('.source .handler').getByText('on_result').waitFor();

  await page.keyboard.press('Home');
  await choose(/^c1 gets the request/);
  await choose(/"call".* is lost$/);
  await page.getByText('No failure in this branch').waitFor();
  await page.locator('.branches').getByText(`run ${failure.run}`).waitFor();
  await choose(/'retry' fires at c1/);
  await choose(/^server receives .* from c1$/);
  await waitForStep(/server.*call/);
  await page.locator('.source .handler').getByText('on_call').waitFor();
  await check.click();
  await notice.getByText("'linearizability' is violated").waitFor();
  await page.waitForURL(/edits=.*lose.*deliver.*deliver/);
  const found = await explanation.textContent();
  await page.reload();
  assert.equal(await explanation.textContent(), found);

  // A shared link has every branch, but neither the token nor a way to run the solution.
  await page.getByRole('button', { name: 'Share' }).click();
  await notice.getByText('Link copied').waitFor();
  const shared = await page.evaluate('navigator.clipboard.readText()');
  assert.doesNotMatch(shared, /token/);
  const other = await context.newPage();
  other.setDefaultTimeout(PATIENCE_MS);
  await other.goto(shared);
  assert.equal(await other.locator('.explanation > pre').textContent(), found);
  assert(await other.getByRole('button', { name: 'Check from here' }).isDisabled());
  await other.locator('.choices').getByText('--solution .').waitFor();
  const branchesOf = (tab) => tab.locator('.branches li').allTextContents();
  assert.deepEqual(await branchesOf(other), await branchesOf(page));
  await other.locator('.branches').getByText(`run ${failure.run}`).click();
  await other.waitForURL((url) => !url.hash.includes('edits='));
  await other.reload();
  assert.equal(await other.locator('.explanation > pre').textContent(), `linearizability: ${failure.message}`);
  assert.equal((await branchesOf(other)).length, (await branchesOf(page)).length);
  await other.close();

  const file = join(directory, 'solution.py');
  const source = readFileSync(file, 'utf8');
  writeFileSync(file, source.replace(EXECUTES_RETRIES, CORRECT));
  await page.keyboard.press('Home');
  await check.click();
  await notice.getByText('The solution has been edited').waitFor();
  await page.goto(address.href);
  await page.reload();
  await page.getByText('The solution has changed since this trace was saved').waitFor();
  await page.keyboard.press('Home');
  await check.click();
  await notice.getByText('The edited solution has no wrong reply in any of').waitFor();

  writeFileSync(file, source.replace(EXECUTES_RETRIES, 'if body["missing"]:'));
  await page.reload();
  await choose(/^c1 gets the request/);
  await waitForStep(/c1.*from app/);
  await choose(/^server receives .* from c1$/);
  await explanation.getByText("KeyError: 'missing'").waitFor();
  await page.locator('.source .handler').getByText('"missing"').waitFor();
});

test('in lab 2, the step that caused a failure is reached in three clicks', { skip }, async (t) => {
  const installsLateTransfer = ["'transfer' && state.syncedView !== body.view", "'transfer'"] as const;
  const directory = await solution(t, 'primary-backup', 'typescript', [installsLateTransfer]);
  const [{ failure }] = (await grade(directory, '--only', 'late-messages')).tests;
  const address = await startStudio(t, failure.studio.replace(/^.* studio /, '').split(' '), { cwd: directory });
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  // In a window of this height, the list renders all of its rows.
  const page = await browser.newPage({ viewport: { width: 1440, height: 2800 } });
  page.setDefaultTimeout(PATIENCE_MS);
  const [rows, current] = [page.locator('.steps li'), page.locator('.steps [aria-current]')];
  const state = page.getByRole('region', { name: 'State' });

  await page.goto(address);
  const [, server = ''] = /result from (s\d)/.exec((await current.textContent()) ?? '') ?? [];
  assert(Number(await rows.last().locator('.number').textContent()) > 500);
  const rowCount = await rows.count();
  assert(rowCount < 40, `${rowCount} rows`);
  assert.equal(await page.getByText(/likely/).count(), 0);

  await state.getByRole('tab', { name: server }).click();
  await state.getByRole('button', { name: 'Parts of store' }).click();
  await state.getByRole('button', { name: 'values', exact: true }).click();
  await current.filter({ hasText: `${server} transfer` }).waitFor();
  await state.locator('del').getByText('new;').first().waitFor();
  await page.locator('.source .handler').getByText('state.store = body.store').waitFor();

  // Another click goes further back, to the write that the late transfer has undone.
  await state.getByRole('button', { name: 'values', exact: true }).click();
  await current.filter({ hasText: `${server} forward` }).waitFor();

  await rows.locator('.folded').first().click();
  await rows.getByText('repeated steps').first().waitFor();
  await page.getByLabel('Filter the steps').fill('views .isSynced');
  await page
    .locator('.filter output')
    .getByText(/^[1-9]$/)
    .waitFor();
  await rows.filter({ hasText: 'views heartbeat' }).first().waitFor();
});

const COMPILED = [
  ['go', 'm.seq > s.latest', 'm.seq >= s.latest', 'case Call'],
  ['java', 'call.seq() > executed', 'call.seq() >= executed', 'instanceof Call'],
];

for (const [language, correct, wrong, branch] of COMPILED) {
  test(`a solution in ${language} is shown, branched, checked, and built again after an edit`, {
    skip: skip || skipFor(language),
  }, async (t) => {
    const directory = await solution(t, 'rpc', language, [[correct, wrong]]);
    const [{ failure }] = (await grade(directory, '--only', 'search-one-client')).tests;
    const address = await startStudio(t, failure.studio.replace(/^.* studio /, '').split(' '), { cwd: directory });
    const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
    t.after(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    const choose = (name) => page.locator('.choices').getByRole('button', { name }).first().click();
    const waitForStep = (text) => page.locator('.steps [aria-current]').filter({ hasText: text }).waitFor();
    const check = page.getByRole('button', { name: 'Check from here' });

    await page.goto(address);
    await waitForStep(/c1.*result/);
    await page.keyboard.press('Home');
    await choose(/^c1 gets the request/);
    await choose(/^server receives .* from c1$/);
    await waitForStep(/server.*call/);
    await page.locator('.source .handler').getByText(branch).waitFor();
    assert.equal(await page.evaluate("getComputedStyle(document.querySelector('.source li')).tabSize"), '2');
    await check.click();
    await page.locator('.notice').getByText("'linearizability' is violated").waitFor();

    const [file] = globSync(join(directory, '**/[Ss]olution.*'));
    const source = readFileSync(file, 'utf8');
    writeFileSync(file, source.replace(wrong, `mistyped${wrong}`));
    await page.reload();
    await page.getByText(/cannot build the solution/).waitFor();
    writeFileSync(file, source.replace(wrong, correct));
    await page.goto(address);
    await page.reload();
    await page.getByText('The solution has changed since this trace was saved').waitFor();
  });
}
