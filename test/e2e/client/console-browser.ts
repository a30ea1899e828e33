/** Drives the console in Chromium, or in the Firefox whose path is in `TEST_FIREFOX`. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { chromium, firefox, type Locator, type Page } from 'playwright-core';
import { CHROMIUM, skip as skipWithoutChromium } from '../../support/servers/studio-process.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const FIREFOX = process.env['TEST_FIREFOX'];

export const skip: string | false = FIREFOX === undefined && skipWithoutChromium;

/** Opens a browser page with a phone's width. */
export async function newPage(t: TestContext): Promise<Page> {
  const browser = await (FIREFOX === undefined
    ? chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] })
    : firefox.launch({ executablePath: FIREFOX, channel: 'moz-firefox' }));
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 360, height: 800 } });
  page.setDefaultTimeout(PATIENCE_MS);
  return page;
}

export async function listen(t: TestContext, handler: RequestListener): Promise<string> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Moves the pointer out of the page's content, so that updates may move its rows. */
export function leave(page: Page): Promise<void> {
  return page.mouse.move(1, 1);
}

/** Clicks a button, accepts or dismisses its confirmation dialog, and resolves with the dialog's text. */
export async function answer(button: Locator, choice: 'accept' | 'dismiss'): Promise<string> {
  const dialog = button.page().waitForEvent('dialog');
  const asked = dialog.then((each) => each[choice]().then(() => each.message()));
  await button.click();
  return asked;
}
