import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { open } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { Program } from '../../support/program.ts';
import { startNginx } from '../../support/servers/nginx.ts';
import { CHROMIUM, skip as skipBrowser } from '../../support/servers/studio-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout } from '../../support/tools.ts';
import { eventually } from '../../support/until.ts';

const skip = skipWithout('nginx') || skipBrowser;

test('behind nginx, a page gets live updates, and resumes after the 502 of a restart', { skip }, async (t) => {
  const directory = temporaryDirectory(t);
  const data = join(directory, 'data');
  const [port, upstream] = await freePorts(2);
  const url = `http://127.0.0.1:${port}/`;
  const serve = async () => {
    const words = ['--conditions=coterie-source', 'examples/live-updates/serve.ts', data, `${upstream}`];
    const server = new Program(process.execPath, words);
    await server.line(/^open /);
    return server;
  };
  await using _nginx = await startNginx(
    directory,
    `listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${upstream}; }`,
  );
  await using first = await serve();
  await eventually(async () => (await fetch(url).catch(() => null))?.ok);

  await using browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  await page.goto(url);
  await page.getByLabel('Dish').fill('pizza');
  await page.getByRole('button', { name: 'Vote' }).click();
  await page.getByText('pizza: 1').waitFor();

  const badGateway = page.waitForResponse((response) => response.status() === 502);
  await first.kill();
  assert.match((await badGateway).url(), /\/events\?after=.+/);
  {
    await using store = await open(data);
    await store.increment('votes/soup');
  }
  await using _second = await serve();
  await page.getByText('soup: 1').waitFor();
  await page.getByRole('button', { name: 'Vote' }).click();
  await page.getByText('pizza: 2').waitFor();
  assert.equal(await page.getByRole('status').textContent(), 'Live');
});
