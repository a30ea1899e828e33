/** Follows the README without the build that the other tests share, so that `npm pack` compiles as it does for a user. */
import assert from 'node:assert/strict';
import { cp, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { before, test } from 'node:test';
import { chromium } from 'playwright-core';
import { ROOT } from '../../support/paths.ts';
import { CHROMIUM, skip as skipBrowser, startStudio } from '../../support/servers/studio-process.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { USUAL } from './toolchains.ts';
import { assertExampleRuns, COMPILING, type Installation, shell, Workspace } from './workspace.ts';

const workspace = new Workspace();
let installation: Installation;

before(async () => {
  installation = await workspace.followReadme(USUAL, COMPILING);
});

test("the installed package runs the README's first example", () =>
  assertExampleRuns(installation.project, process.execPath));

test('the tarball passes arethetypeswrong', async () => {
  // The tool does not expand export patterns, so one protocol represents them all.
  const flags = '--profile esm-only --include-entrypoints protocols/gossip';
  await shell(`node_modules/.bin/attw '${installation.tarball}' ${flags}`, ROOT, [dirname(process.execPath)]);
});

test("the installed studio runs a user's module, its web workers and the questions page", {
  skip: skipBrowser,
}, async (t) => {
  const cwd = installation.project;
  await cp(join(ROOT, 'examples/lock'), join(cwd, 'lock'), { recursive: true });
  await writeFile(join(cwd, 'mine.ts'), "import 'coterie/protocols/bully';\nexport * from './lock/naive.ts';\n");
  const main = join(cwd, 'node_modules/coterie/bin/coterie.cjs');
  const address = await startStudio(t, ['mine.ts'], { cwd, main });
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);

  await page.goto(address);
  await page.getByRole('button', { name: 'Check from here' }).click();
  await page
    .locator('.notice')
    .getByText(/is violated|No violation/)
    .waitFor();

  await page.goto(new URL('.', address).href);
  await page.getByRole('button', { name: 'Crash the leader' }).waitFor();
  await page.getByRole('link', { name: 'Lessons', exact: true }).click();
  await page.getByRole('link', { name: 'bully', exact: true }).click();
  await page.locator('.map [data-message]').first().click();
  assert.match((await page.locator('.steps [aria-current]').textContent()) ?? '', /from n\d/);
  // The built code has neither types nor comments, but the source panel has both.
  await page.locator('.source .handler').first().waitFor();
  await page.locator('.source li', { hasText: 'override onMessage(from: Address' }).first().waitFor();
  await page.locator('.source .comment').first().waitFor();

  await page.goto(new URL('questions.html', address).href);
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: '1', exact: true }).waitFor();
  await page.getByLabel('Call semantics').selectOption('at least once');
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: '100 new' }).waitFor();
});
