/** The lessons and the source panel, in a browser. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';
import { importModule } from '../../../src/cli/modules/import-module.ts';
import { formatTrace, type Trace } from '../../../src/kernel/traces/trace.ts';
import { LABS } from '../../../src/lab/course/labs/index.ts';
import { lastStepNumber } from '../../../src/lab/scenarios/step-numbers.ts';
import { COURSE } from '../../../src/protocols/course.ts';
import type { Lesson } from '../../../src/protocols/entry.ts';
import { findCounterexample, withoutLastSteps } from '../../../src/studio/lessons/lesson.ts';
import type { ProtocolModule } from '../../../src/studio/runs/system.ts';
import { MAIN } from '../../support/paths.ts';
import { everyNth } from '../../support/seeds.ts';
import { skip, startStudio } from '../../support/servers/studio-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { openPage } from './open-page.ts';
import { crawlSite, sharedPhrases } from './site-crawler.ts';

function highlighted(page: Page, text: string): Locator {
  return page.locator('.source .handler', { hasText: text });
}

async function assertInView(page: Page, line: Locator): Promise<void> {
  await line.waitFor();
  const [box, list] = await Promise.all([line.boundingBox(), page.locator('.source ol').boundingBox()]);
  assert.ok(box !== null && list !== null);
  assert.ok(box.y >= list.y && box.y + box.height <= list.y + list.height + 1, JSON.stringify({ box, list }));
}

test('a lesson shows one idea at a time, then asks about a change, and opens the debugger on request', {
  skip,
}, async (t) => {
  const page = await openPage(t, `${await startStudio(t, [])}#lesson=lamport-clock`);
  const lesson = page.getByRole('region', { name: 'Lesson' });
  await lesson.getByRole('heading', { name: 'The problem' }).waitFor();
  assert.equal(await lesson.locator('.drawing').count(), 1);
  assert.equal(await page.locator('.steps, .source, .properties, .state, .next').count(), 0);
  for (let turns = 0; turns < 4; turns += 1) await lesson.getByRole('button', { name: 'Next', exact: true }).click();
  await page.reload();
  await lesson.locator('.drawing').getByText('sent at 2, received at 3').waitFor();

  await lesson.getByRole('button', { name: 'Open the debugger' }).click();
  await page.locator('.count', { hasText: '4 of 6' }).waitFor();
  await assertInView(page, highlighted(page, 'this.time = this.timeOfReceipt(time);'));
  assert.doesNotMatch((await page.getByLabel('File').first().textContent()) ?? '', /mistake/);
  await page.locator('.properties').getByText('Every event advances the clock of its process.').waitFor();
  await lesson.getByRole('link', { name: 'Back to the lesson' }).click();
  await lesson.getByText('max(1, 2) + 1 = 3').waitFor();

  await lesson.getByRole('link', { name: '2. A bug' }).click();
  await lesson.locator('del', { hasText: 'Math.max(this.time, sent) + 1' }).waitFor();
  await lesson.locator('ins', { hasText: 'return this.time + 1;' }).waitFor();
  await lesson.getByRole('button', { name: '2', exact: true }).click();
  await lesson.getByText(/Not with this change\..*The correct protocol computes max\(0, 1\) \+ 1 = 2/).waitFor();
  await lesson.getByRole('button', { name: 'Next step' }).click();
  await lesson.getByText('A message is received at a higher timestamp than it was sent.').waitFor();

  // The buggy variant inherits its handler, and overrides a method that the handler calls.
  await lesson.getByRole('button', { name: 'Open the debugger at this step' }).click();
  await page.getByRole('button', { name: 'Override: IgnoresTimestamps.timeOfReceipt' }).click();
  await assertInView(page, highlighted(page, 'return this.time + 1;'));
  assert.equal(await page.locator('.source li', { hasText: 'answers:' }).isVisible(), false);

  await page.goBack();
  await lesson.getByRole('link', { name: 'Next lesson' }).click();
  await lesson.getByRole('heading', { name: 'Vector clocks' }).waitFor();
  await lesson.getByRole('heading', { name: 'The problem' }).waitFor();
});

type Mistake = ProtocolModule & { readonly lesson: Lesson; readonly mistake: string };

async function counterexampleOf(name: string): Promise<Trace> {
  return findCounterexample(`${name}/mistake`, await importModule<Mistake>(`${name}/mistake`));
}

/**
 * A fake `Worker` that gives the page the counterexample that the test has found, which saves a second search for each
 * lesson.
 */
const WORKER_STAND_IN = `window.Worker = class {
  async postMessage({ job }) {
    const { parseTrace } = await import('./src/kernel/index.js');
    this.onmessage({ data: { type: 'simulated', trace: parseTrace(await counterexampleOf(job.name)) } });
  }
  terminate() {}
}`;

test('no lesson shows its answer before the student has chosen', {
  skip,
}, async (t) => {
  const address = await startStudio(t, []);
  const page = await openPage(t, `${address}#lessons`);
  const traces = new Map<string, Trace>();
  await page.exposeFunction('counterexampleOf', (name: string) => formatTrace(traces.get(name) ?? assert.fail(name)));
  await page.evaluate(WORKER_STAND_IN);
  const answers = page.getByRole('group', { name: 'Answers' }).getByRole('button');
  const names = COURSE.flatMap(({ protocols }) => protocols);
  for (const name of everyNth(32, names)) {
    const { lesson, mistake } = await importModule<Mistake>(`${name}/mistake`);
    const whole = await counterexampleOf(name);
    traces.set(name, whole);
    const before = withoutLastSteps(whole, lesson.stepsLeft);
    await page.goto(`${address}#lesson=${name}&part=bug`);
    await page
      .locator('main', { has: page.getByRole('heading', { name: lesson.title ?? name, exact: true }) })
      .locator('.options')
      .waitFor();
    const seen: Record<'url' | 'title' | 'text' | 'markup' | 'count', string> = await page.evaluate(`({
      url: location.hash,
      title: document.title,
      text: document.body.textContent.replace(document.querySelector('.options').textContent, ''),
      markup: document.body.innerHTML,
      count: document.querySelector('.count').textContent,
    })`);
    assert.deepEqual([seen.url, seen.title], [`#lesson=${name}&part=bug`, `${lesson.title} · Coterie studio`]);
    const verdict = whole.header.reason?.replace(/^'\w+': /, '') ?? assert.fail(name);
    for (const secret of [lesson.goal, lesson.because, mistake, verdict].map((text) => text.replaceAll('`', '')))
      assert.ok(!seen.text.includes(secret) && !seen.markup.includes(secret), `${name}: ${secret}`);
    assert.doesNotMatch(
      seen.markup,
      /class="[^"]*\b(?:right|wrong|broken|color-red|properties|source)\b|debugger/,
      name,
    );
    assert.equal(seen.count, `${lastStepNumber(before)} of ${lastStepNumber(before)}`, name);
  }
  await answers.first().click();
  await page.locator('.options .right').waitFor();
});

test("the source of the user's module is shown as text, and no other file is served", { skip }, async (t) => {
  const cwd = temporaryDirectory(t);
  const files = {
    'mine.ts': `import { Echo } from './100%25%20echo.ts';
      import type { Key } from './types.ts';
      export const spec = { invariants: { holds: () => null } };
      export const nodes = { a: () => new Echo() };`,
    '100% echo.ts': `import { type Address, Process } from 'coterie/kernel';
      // <b id="markup">A comment</b>
      export class Echo extends Process<{ type: 'ping' | 'pong' }> {
        count: number = 0;
        onStart(): void { this.send(this.self, { type: 'pong' }); }
        onMessage(from: Address, message: { type: string }): void {
          switch (message.type) {
            case 'ping': this.count += 1; break;
            case 'pong': this.count += 2; break;
          }
        }
      }`,
    'types.ts': 'export type Key = string;',
    'unrelated.ts': 'export {};',
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text);
  const address = await startStudio(t, ['mine.ts'], { cwd });
  const page = await openPage(t, address);
  await page.locator('.next button', { hasText: 'pong' }).first().click();
  await highlighted(page, "case 'pong'").waitFor();
  assert.equal(await page.locator('.source .handler').count(), 1);
  await page.locator('.source li', { hasText: 'count: number = 0;' }).waitFor();
  await page.locator('.source li', { hasText: '// <b id="markup">A comment</b>' }).waitFor();
  assert.equal(await page.locator('#markup').count(), 0);

  const statusOf = async (path: string): Promise<number> =>
    (await fetch(new URL(`source/${path}.json`, address))).status;
  for (const path of ['own/mine.js', 'src/protocols/paxos/paxos.js']) assert.equal(await statusOf(path), 200, path);
  for (const path of ['own/types.js', 'own/unrelated.js', 'src/cli/main.js', 'src/protocols/paxos/paxos.test.js'])
    assert.equal(await statusOf(path), 404, path);
});

test("a run of the store shows the handler in the store's source", { skip }, async (t) => {
  const cwd = temporaryDirectory(t);
  const workload = { clients: 1, keys: 1, thinkMs: 200, timeoutMs: 5000 };
  await writeFile(join(cwd, 'short.jsonc'), JSON.stringify({ system: 'store', nodes: 3, workload, durationMs: 1500 }));
  const page = await openPage(t, await startStudio(t, ['short.jsonc', '--seed', '7'], { cwd }));
  await page.locator('.source ol').waitFor();
  await page.locator('#filter').fill('accepted');
  await page.locator('.steps').getByText('accepted', { exact: true }).first().click();
  await assertInView(page, highlighted(page, 'onAccepted('));
});

/** Exports the site, and serves it at `/below/`. Every other path returns 404. */
async function serveExportedSite(t: TestContext): Promise<string> {
  const directory = temporaryDirectory(t);
  await promisify(execFile)(process.execPath, [MAIN, 'studio', '--out', directory]);
  const files = createServer(async ({ url = '' }, response) => {
    const path = /^\/below\/(.*)/.exec(url)?.[1];
    const text = path === undefined ? null : await readFile(join(directory, path || 'index.html')).catch(() => null);
    if (url.endsWith('.js')) response.setHeader('content-type', 'text/javascript');
    response.writeHead(text === null ? 404 : 200).end(text);
  });
  await once(files.listen(0, '127.0.0.1'), 'listening');
  t.after(() => files.close());
  return `http://127.0.0.1:${(files.address() as AddressInfo).port}/below/`;
}

test('the exported site works on a static file server, with its lessons and their source', { skip }, async (t) => {
  const address = await serveExportedSite(t);
  const page = await openPage(t, address);
  await page.getByRole('button', { name: 'Crash the leader' }).waitFor();
  await page.getByRole('link', { name: 'The store', exact: true }).click();
  await page.getByRole('link', { name: 'leader-crash' }).waitFor();
  await page.getByRole('link', { name: 'Lessons', exact: true }).click();
  await page.getByRole('link', { name: 'bully', exact: true }).click();
  await page.locator('.map [data-message]').first().click();
  assert.match((await page.locator('.steps [aria-current]').textContent()) ?? '', /from n\d/);

  await page.goto('about:blank'); // a change of the fragment alone would not load the page again
  await page.goto(`${address}#lesson=bakery`);
  await page.getByRole('button', { name: 'Open the debugger' }).click();
  await page.locator('.source ol').waitFor();
  await page.keyboard.press('ArrowRight');
  await assertInView(page, highlighted(page, "case 'which number?':"));

  await t.test('the exported site has no dead link, and reveals no quiz answer outside the lessons', async () => {
    const { texts, lessons } = await crawlSite(page, address);
    assert.deepEqual(lessons, new Set(COURSE.flatMap(({ protocols }) => protocols)));
    const handouts = ['setup', 'protocol', ...LABS.map(({ name }) => name)].map((name) => `labs/${name}.html`);
    for (const path of ['', '#syllabus', 'questions.html', ...handouts]) assert.ok(texts.has(path), path);
    const leaks: string[] = [];
    for (const name of lessons) {
      const { lesson, mistake } = await importModule<Mistake>(`${name}/mistake`);
      const secrets = [lesson.goal, lesson.because, mistake, lesson.answers[0]];
      for (const [path, text] of texts)
        leaks.push(
          ...secrets.flatMap((secret) => sharedPhrases(secret, text)).map((each) => `${path}: ${name}: ${each}`),
        );
    }
    assert.deepEqual(leaks, []);
  });

  await t.test('the syllabus links to a question and to a handout, which links to its lessons', async () => {
    await page.goto(`${address}#syllabus`);
    await page.locator('summary').first().click();
    const question = 'Two generals, with unbounded message loss';
    await page.getByRole('link', { name: question }).click();
    await page.getByRole('heading', { name: question }).waitFor();
    await page.getByRole('link', { name: 'Syllabus' }).click();
    await page.getByRole('link', { name: 'Lab 3: consensus' }).click();
    await page.getByText('coterie lab new consensus').waitFor();
    await page.locator('p', { hasText: 'introduces snapshots' }).getByRole('link', { name: 'Log compaction' }).click();
    await page.getByRole('link', { name: '2. A bug' }).click();
    await page.getByRole('button', { name: 'It is committed, and only a has it' }).click();
    await page.getByRole('link', { name: 'Go on to the lab' }).click();
    await page.getByRole('heading', { name: 'Lab 3: consensus' }).waitFor();
  });
});
