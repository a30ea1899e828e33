import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs';
import type { Server } from 'node:http';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import express from 'express';
import { type Browser, chromium, type Page } from 'playwright-core';
import { REUSE_BUILD } from '../support/built.ts';
import { ROOT } from '../support/paths.ts';
import { CHROMIUM, skip as skipBrowser } from '../support/servers/studio-process.ts';
import { skipUnless } from '../support/tools.ts';
import { codeOf } from './pages.ts';

const OUT = join(ROOT, 'website/dist');
const BASE = '/some/manual/';
const skip = skipUnless(existsSync(join(ROOT, 'website/node_modules')), 'needs VitePress: npm run docs');

/** Everyday questions, each with the page that must be among the first three results. */
const QUESTIONS = {
  'how do I retry a failed job': 'guide/retries',
  'delay a job': 'guide/scheduling-jobs',
  'expire a key': 'guide/store',
  'compare and swap': 'guide/store',
  'distributed lock': 'guide/locks',
  'graceful shutdown': 'guide/jobs',
  pagination: 'guide/indexes',
  'cron time zone': 'guide/crons',
  'rate limit': 'guide/store',
  'fencing token': 'concepts/leases',
  node: 'start/node',
  jobs: 'guide/jobs',
  indexes: 'guide/indexes',
  'add a node to the cluster': 'operations/members',
  'does the client reconnect': 'guide/connect',
  'why did my job run twice': 'guide/job-problems',
  'what size of machine': 'operations/sizing',
  'is my data encrypted': 'operations/security',
  'docker compose': 'operations/running',
  'can I use it from Go': 'clients/go',
};

let build: Promise<{ stderr: string }> | undefined;
after(() => build && rmSync(OUT, { recursive: true, force: true }));

/** Builds the site once for all tests. */
async function buildSite(): Promise<void> {
  const env = { ...process.env, ...REUSE_BUILD };
  build ??= promisify(execFile)(process.execPath, ['website/main.js', '--base', BASE], { cwd: ROOT, env });
  assert.doesNotMatch((await build).stderr, /WARNING/);
}

test('the site builds under a sub-path, with the target of every link and image', { skip }, async () => {
  await buildSite();
  const home = `http://127.0.0.1${BASE}`;
  const urls = new Set();
  for (const file of globSync('**/*.html', { cwd: OUT, exclude: ['course/**'] })) {
    for (const [, link] of readFileSync(join(OUT, file), 'utf8').matchAll(/ (?:href|src)="(?!\w+:)([^"]+)"/g)) {
      urls.add(new URL(link, home + file).href);
    }
  }
  assert.ok(urls.has(`${home}repository/examples/shop/orders.js.html`));
  const dead = [...urls].filter((url) => {
    const [path, anchor] = url.replace(home, '').split('#');
    const file = join(OUT, path || 'index.html');
    if (!existsSync(file)) return true;
    return anchor && path !== 'course/index.html' && !readFileSync(file).includes(`id="${anchor}"`);
  });
  assert.deepEqual(dead, []);
});

test('a page has the sidebar of the index that lists it', { skip }, async () => {
  await buildSite();
  const sidebarOf = (page) => /<aside class="VPSidebar.*?<\/aside>/s.exec(readFileSync(join(OUT, page), 'utf8'))?.[0];
  for (const page of ['lab/tutorial.html', 'reference/api/kernel.html'])
    assert.match(sidebarOf(page), /lab\/course\.html/, page);
  for (const page of ['guide/store.html', 'reference/api/testing.html'])
    assert.match(sidebarOf(page), /guide\/jobs\.html/, page);
});

describe('the site in a browser', { skip: skip || skipBrowser }, () => {
  const problems = [];
  let server: Server;
  let browser: Browser;
  let page: Page;
  let home: string;

  before(async () => {
    await buildSite();
    server = express().use(BASE, express.static(OUT)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    home = `http://127.0.0.1:${server.address().port}${BASE}`;
    browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
    page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
    await page.route(
      (url) => !url.href.startsWith(home),
      (route) => {
        problems.push(route.request().url());
        return route.abort();
      },
    );
  });
  after(async () => {
    await browser?.close();
    server?.close();
  });

  test('draws every diagram', async () => {
    for (const file of globSync('**/*.md', { cwd: join(ROOT, 'docs'), exclude: ['internals'] })) {
      const diagrams = readFileSync(join(ROOT, 'docs', file), 'utf8').match(/^```mermaid/gm);
      if (diagrams === null) continue;
      await page.goto(home + file.replace(/md$/, 'html'));
      await page.waitForSelector(`:nth-match(.diagram > svg, ${diagrams.length})`);
    }
  });

  test('answers everyday questions with one search', async () => {
    await page.goto(home, { waitUntil: 'networkidle' });
    await page.getByRole('button', { name: 'Search' }).click();
    const results = page.locator('a.result');
    for (const [question, answer] of Object.entries(QUESTIONS)) {
      await page.fill('#localsearch-input', '');
      await results.first().waitFor({ state: 'detached' });
      await page.fill('#localsearch-input', question);
      await results.first().waitFor();
      const first = await results.evaluateAll((links) => links.slice(0, 3).join(' '));
      assert.ok(first.includes(`${home}${answer}.html`), `${question}: ${first}`);
    }
  });

  test("has a home page with the README's example, a picture and a start for each kind of user", async () => {
    await page.goto(home);
    assert.equal(await page.locator('.language-ts code').textContent(), codeOf('README.md', 'ts').trimEnd());
    await page.getByRole('img', { name: /web console/ }).waitFor();
    assert.equal(await page.locator('a.VPFeature').count(), 4);
  });

  test('is linked from the course, its handouts and its questions', async () => {
    for (const path of ['index.html#syllabus', 'labs/rpc.html', 'questions.html']) {
      await page.goto(`${home}course/${path}`, { waitUntil: 'networkidle' });
      assert.equal(await page.getByRole('link', { name: 'Coterie manual' }).evaluate(({ href }) => href), home);
    }
  });

  test('leads to the course and its handouts', async () => {
    await page.goto(`${home}lab/course.html`, { waitUntil: 'networkidle' });
    await page.getByRole('link', { name: 'rpc', exact: true }).click();
    await page.getByRole('heading', { name: /^Lab 1/ }).waitFor();
    await page.goto(home, { waitUntil: 'networkidle' });
    await page.getByRole('link', { name: 'Course', exact: true }).click();
    await page.locator('a[href*="labs/rpc.html"]').first().waitFor();
  });

  test('has logged no error, and has requested nothing from elsewhere', () => {
    assert.deepEqual(problems, []);
  });
});
