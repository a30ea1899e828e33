/** Browser tests that the console's actions apply to the selected item, and that its messages are accurate. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { AuthRequest } from '../../../src/store/api/command_pb.ts';
import { UnknownOutcomeError } from '../../../src/store/client/kv/errors.ts';
import { consoleForAll, failJob, send } from '../../../src/store/console/console.fixture.ts';
import { serveMember, serveMembers } from '../../../src/store/server/served.fixture.ts';
import { hashPassword } from '../../../src/store/server/services/auth/passwords.ts';
import { answer, leave, listen, newPage, skip } from './console-browser.ts';

const NEVER = '0 0 0 1 1 * 2199';

interface Opened {
  readonly store: Store;
  readonly base: string;
  readonly page: Page;
}

/** Defines a test for a member's own console, and one for a mounted console. */
function testBoth(title: string, run: (opened: Opened) => Promise<void>, allowWrites = true): void {
  for (const isMounted of [false, true])
    test(`${title}, ${isMounted ? 'mounted' : 'on a member'}`, { skip }, async (t) => {
      let base = '';
      const onListening = (url: string) => (base = url);
      await using store = await open(':memory:', { console: { port: 0, allowWrites, onListening } });
      if (isMounted) base = `${await listen(t, consoleForAll(store, { path: '/admin', allowWrites }))}admin/`;
      await run({ store, base, page: await newPage(t) });
    });
}

async function mount(t: TestContext, store: Store): Promise<string> {
  return listen(t, consoleForAll(store, { allowWrites: true }));
}

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).first();
const sees = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();

/** Waits for two update requests. The second proves that the page has handled the response to the first. */
async function twoUpdates(page: Page): Promise<void> {
  for (let at = 0; at < 2; at += 1) await page.waitForRequest(page.url());
}

testBoth('rows do not move under the pointer, and the confirmation and notice name the job', async (opened) => {
  const { store, base, page } = opened;
  const queue = store.queue('mail');
  await queue.add(1, { id: 'chosen' });
  await page.goto(`${base}queue?name=mail`);
  const cancel = button(page, 'Cancel');
  await page.getByRole('link', { name: 'chosen' }).hover();
  const position = await cancel.boundingBox();
  await queue.add(2, { id: 'urgent', priority: 10 });
  await twoUpdates(page);
  assert.deepEqual(await page.locator('.job b').allTextContents(), ['chosen']);
  await sees(page, 'Updates wait while the pointer or focus is in the page');
  assert.deepEqual(await cancel.boundingBox(), position);
  assert.equal(await answer(cancel, 'accept'), 'Cancel the job "chosen" in the queue "mail"?');
  await sees(page, 'The job chosen was cancelled.');
  assert.equal((await queue.get('urgent'))?.state, 'waiting');
});

testBoth('while the pointer is over a page, updates that would move rows are deferred', async (opened) => {
  const { store, base, page } = opened;
  await store.put('b', 'old');
  await page.goto(`${base}keys`);
  await page.getByRole('link', { name: 'b', exact: true }).hover();
  await store.put('b', 'new');
  await page.getByText('new', { exact: true }).waitFor();
  await store.put('a', 'inserted');
  await twoUpdates(page);
  assert.equal(await page.getByText('inserted').count(), 0);
  await leave(page);
  await sees(page, 'inserted');
});

test('a new button does not take the place of the one under the pointer', { skip }, async (t) => {
  await using store = await open(':memory:');
  await failJob(store, 'mail', 'failed', 1, 'refused');
  const page = await newPage(t);
  await page.setViewportSize({ width: 1_366, height: 768 });
  await page.goto(`${await mount(t, store)}queue?name=mail`);
  await button(page, 'Pause').hover();
  await store.queue('mail').add(2, { delayMs: 3_600_000 });
  await twoUpdates(page);
  assert.equal(await button(page, 'Drain').count(), 0);
  await leave(page);
  await button(page, 'Drain').waitFor();
});

testBoth('confirmations and notices for crons and queues include their names', async ({ store, base, page }) => {
  await (await store.cron('old $& report', NEVER, () => {})).close();
  await using _cron = await store.cron('backup', NEVER, () => {});
  await page.goto(`${base}crons`);
  assert.equal(await answer(button(page, 'Run now'), 'accept'), 'Run the cron "backup" now?');
  await sees(page, 'The cron backup was triggered.');
  assert.equal(await answer(button(page, 'Remove'), 'accept'), 'Remove the cron "old $& report"?');
  await sees(page, 'The cron old $& report was removed.');
  await store.queue('mail').add(1);
  await page.goto(`${base}queue?name=mail`);
  assert.match(await answer(button(page, 'Drain'), 'accept'), /^Remove 1 waiting job .* in the queue "mail" /);
  await sees(page, 'Removed 1 job from the queue mail.');
});

testBoth(
  "failed jobs are grouped by error code or port, and each group's Discard button lists its messages",
  async ({ store, base, page }) => {
    const errors = [
      'ORA-00001: row 17',
      'ORA-00001: row 18',
      'ORA-12541: row 19',
      'connect ECONNREFUSED 127.0.0.1:5432',
      'connect ECONNREFUSED 127.0.0.1:6379',
    ];
    for (const [at, error] of errors.entries()) await failJob(store, 'sync', `j${at}`, at, error);
    await page.goto(`${base}queue?name=sync`);
    assert.deepEqual(await page.locator('.group > b').allTextContents(), ['2', '1', '1', '1']);
    await page.getByText('2 different messages').click();
    await sees(page, '1 × ORA-00001: row 17');
    const question = await answer(button(page, 'Discard jobs with this error'), 'accept');
    assert.match(question, /"ORA-00001: row #" in the queue "sync".*1 × ORA-00001: row 18\n1 × ORA-00001: row 17$/s);
    await sees(page, 'Deleted 2 jobs from the queue sync.');
    assert.equal((await store.queue('sync').counts()).failed, 3);
  },
);

test('a double click acts once, on a slow server and on a fast one', { skip }, async (t) => {
  await using store = await open(':memory:');
  const handler = consoleForAll(store, { allowWrites: true });
  let [posts, delayMs] = [0, 2_000];
  const base = await listen(t, (request, response) => {
    if (request.method !== 'POST') return handler(request, response);
    posts += 1;
    return setTimeout(() => handler(request, response), delayMs);
  });
  const page = await newPage(t);
  await using lease = await store.lease(600);
  await store.put('key', 'old', { lease });
  const id = BigInt.asUintN(64, lease.id).toString(16);
  for (const [path, name, notice] of [
    ['edit?key=key', 'Save', 'The value of key was saved.'],
    ['delete?key=key', 'Delete the key', 'The key key was deleted.'],
    [`revoke?id=${id}`, 'Revoke the lease', `${id} was revoked`],
  ] as const) {
    await page.goto(base + path);
    await button(page, name).hover();
    for (let clicks = 0; clicks < 2; clicks += 1) {
      await page.mouse.down();
      await page.mouse.up();
      await page.waitForTimeout(100);
    }
    await sees(page, notice);
  }
  assert.equal(posts, 3);

  delayMs = 0;
  await store.queue('mail').add(1);
  await page.goto(`${base}queue?name=mail`);
  await button(page, 'Pause').click();
  // The second click lands on the next page. Its `detail` is set by hand, because the browser driver may not count it
  // as a double click.
  await button(page, 'Resume').dispatchEvent('click', { detail: 2 });
  await twoUpdates(page);
  assert.equal(await store.queue('mail').isPaused(), true);
});

test('an action is sent while another still waits for its response', { skip }, async (t) => {
  await using store = await open(':memory:');
  const queue = store.queue('mail');
  for (const id of ['first', 'second']) await queue.add(1, { id });
  const handler = consoleForAll(store, { allowWrites: true });
  const base = await listen(t, async (request, response) => {
    if (!/do=cancel.*id=first/.test(request.url ?? '')) await handler(request, response);
  });
  const page = await newPage(t);
  await page.goto(`${base}queue?name=mail`);
  page.on('dialog', (dialog) => dialog.accept());
  // The browser driver would wait for the pending navigation, so click the buttons from inside the page.
  await page.locator('.job button').evaluateAll(([first, second]: HTMLElement[]) => {
    first?.click();
    setTimeout(() => second?.click(), 500);
  });
  await sees(page, 'The job second was cancelled.');
});

testBoth(
  "a deleted key's history is shown, and an old revision can be copied from it",
  async ({ store, base, page }) => {
    const writeOthers = (length: number) => Promise.all(Array.from({ length }, () => store.put('other', '')));
    await writeOthers(1_000);
    await store.put('gone', 'last words');
    await store.delete('gone');
    await writeOthers(3_000);
    await page.goto(`${base}key?key=gone`);
    const shown = await page.getByRole('row', { name: 'last words' }).getByRole('link').innerText();
    assert.equal(shown, '1,002');
    await store.compact(500);
    for (const [typed, text] of [
      [shown, 'As of revision 1,002.'],
      ['9,999', 'Revision 9,999 does not exist yet: the store is at revision 4,003.'],
      ['7', 'Revision 7 has been compacted.'],
      ['1,2', 'must be a whole number'],
    ] as const) {
      await page.getByLabel('Revision').fill(typed);
      await page.getByLabel('Revision').press('Enter');
      await sees(page, text);
      assert.equal(await page.getByRole('heading', { level: 1 }).innerText(), 'gone');
      assert.equal(await page.getByLabel('Revision').inputValue(), typed);
    }
  },
);

testBoth('a single lock among 700 leases is listed on the first page', async ({ store, base, page }) => {
  const leases = await Promise.all(Array.from({ length: 700 }, () => store.lease(600)));
  const last =
    BigUint64Array.from(leases, ({ id }) => id)
      .sort()
      .at(-1) ?? assert.fail();
  await store.put(`nightly/${last.toString(16)}`, '', { lease: BigInt.asIntN(64, last) });
  await page.goto(`${base}locks`);
  await page.getByRole('link', { name: 'nightly' }).waitFor();
});

testBoth('every search field finds a name typed as the console displays it', async ({ store, base, page }) => {
  await store.put('C:\\temp/a', '{"found":1}');
  await store.put('D:\temp/b', 'has a tab');
  await store.queue('two\nlines').add(1);
  await using _lock = await store.lock('E:\\new', { ttlSeconds: 600 });
  for (const [path, label, typed, found] of [
    ['keys', 'Prefix', 'C:\\temp', '1 key with this prefix'],
    ['keys', 'Prefix', 'D:\\temp', 'has a tab'],
    ['keys', 'Key contains', ':\\temp/a', '{"found":1}'],
    ['collections', 'Prefix', 'C:\\temp/', '1 entry'],
    ['queues', 'Name starts with', 'two\\nl', 'no worker'],
    ['locks', 'Lock name', 'E:\\new', `pid ${process.pid}`],
  ] as const) {
    await page.goto(base + path);
    await page.getByLabel(label).fill(typed);
    await page.getByLabel(label).press('Enter');
    await page.waitForURL(/\?/);
    await sees(page, found);
  }
  await store.put('D:\\temp/c', 'has a backslash');
  await page.goto(`${base}keys?prefix=D:%5Ctemp`);
  await page.getByRole('link', { name: 'Show the keys that have backslashes there' }).click();
  await sees(page, 'has a backslash');
});

testBoth("a job's value may span several lines", async ({ store, base, page }) => {
  const id = await store.queue('mail').add({ to: 'ada' });
  await page.goto(`${base}job?name=mail&id=${id}`);
  await page.getByRole('link', { name: 'Key', exact: true }).click();
  await page.getByRole('link', { name: 'Edit the value' }).click();
  await page.getByLabel('Value').fill('{\n  "to": "eve"\n}\n');
  await button(page, 'Save').click();
  await sees(page, 'was saved');
  for (const path of [`job?name=mail&id=${id}`, 'queue?name=mail']) {
    await page.goto(base + path);
    await sees(page, '"to": "eve"');
  }
});

testBoth('a rejected form keeps its input', async ({ store, base, page }) => {
  await store.put('key', 'old');
  await page.goto(`${base}edit?key=key`);
  const large = 'é'.repeat(600_000);
  await page.getByLabel('Value').evaluate((field, value) => Object.assign(field, { hidden: true, value }), large);
  await button(page, 'Save').click();
  await sees(page, /Not saved: the text must be at most 1/);
  assert.ok((await page.getByLabel('Value').inputValue()) === large);

  await store.queue('mail').add(1, { id: 'later', delayMs: 3_600_000 });
  await page.goto(`${base}job?name=mail&id=later`);
  const delay = page.getByLabel('New delay');
  await delay.fill('2 fortnights');
  await delay.blur();
  await store.queue('mail').changeDelay('later', 7_200_000);
  await twoUpdates(page);
  await button(page, 'Change delay').click();
  await sees(page, 'Not rescheduled: the delay');
  assert.equal(await delay.inputValue(), '2 fortnights');
  await delay.fill('3h');
  await button(page, 'Change delay').click();
  await sees(page, 'The job later has a new due time.');

  await page.goto(`${base}leases`);
  await page.getByLabel('Lease id').fill('xyz');
  await button(page, 'Show').click();
  await sees(page, 'hexadecimal digits');
  assert.equal(await page.getByLabel('Lease id').inputValue(), 'xyz');
});

testBoth("a notice disappears once the page's state contradicts it", async ({ store, base, page }) => {
  const queue = store.queue('mail');
  await queue.add(1);
  await queue.pause();
  await page.goto(`${base}queue?name=mail`);
  await button(page, 'Resume').click();
  await sees(page, 'was resumed');
  await leave(page);
  await twoUpdates(page);
  assert.equal(await page.getByText('was resumed').count(), 1, 'the age of the job does not end the notice');
  await queue.pause();
  await button(page, 'Resume').waitFor();
  assert.equal(await page.getByText('was resumed').count(), 0);
});

testBoth(
  'every read-only page names the flag and the option that enable writes',
  async ({ base, page }) => {
    for (const path of ['', 'keys', 'edit?key=a', 'collections', 'queues', 'crons', 'locks', 'leases', 'namespaces']) {
      await page.goto(base + path);
      await sees(page, /--console write.*allowWrites/);
    }
  },
  false,
);

test('a link on the cluster page keeps its focus, and a save without a quorum reports a single outcome', {
  skip,
}, async (t) => {
  await using running = new AsyncDisposableStack();
  const [first = assert.fail(), ...others] = await serveMembers(['a', 'b', 'c']);
  running.use(first);
  const majority = running.use(new AsyncDisposableStack());
  for (const each of others) majority.use(each);
  const store = running.use(connect(first.address, { discover: false, timeoutMs: 5_000 }));
  await store.queue('mail').add(1);
  await store.put('key', 'old');
  const bases = [`http://${first.address}/`, await mount(t, store)];
  const pages = await Promise.all(
    bases.map(async (base) => {
      const page = await newPage(t);
      await page.goto(base);
      const problem = page.getByRole('link', { name: 'Queue mail has' });
      await problem.focus();
      await page.keyboard.press('Shift+Tab');
      await page.keyboard.press('Tab');
      await store.put('other', '');
      await twoUpdates(page);
      assert.equal(await problem.and(page.locator(':focus')).count(), 1);
      await page.goto(`${base}edit?key=key`);
      await page.getByLabel('Value').fill('mine');
      return page;
    }),
  );
  await majority.disposeAsync();
  for (const page of pages) {
    await button(page, 'Save').click();
    assert.match(await page.getByRole('alert').innerText(), /^Not saved: (?!.*may)/);
    assert.equal(await page.getByLabel('Value').inputValue(), 'mine');
  }
});

test('a write without a response is not reported as failed, and can be sent again', { skip }, async (t) => {
  await using store = await open(':memory:');
  await store.put('key', 'old');
  const page = await newPage(t);
  await page.goto(`${await mount(t, store)}edit?key=key`);
  const commit = store.commit.bind(store);
  const lossy = t.mock.method(store, 'commit', async (txn) => {
    const result = await commit(txn);
    if (txn.compares?.length > 0) throw new UnknownOutcomeError();
    return result;
  });
  await page.getByLabel('Value').fill('mine');
  await button(page, 'Save').click();
  await sees(page, 'The key may or may not have been saved: no response arrived.');
  lossy.mock.restore();
  await button(page, 'Save').click();
  await sees(page, 'The key key already has this value.');
});

test('an open page asks for a login after its password has changed', { skip }, async (t) => {
  await using served = await serveMember();
  const auth = async (request: object): Promise<void> =>
    assert.notEqual((await served.member.call(AuthRequest.of(request as never))).type, 'refused');
  await auth({ action: 'addUser', user: 'root', hash: await hashPassword('one', '') });
  await auth({ action: 'grantRole', user: 'root', role: 'root' });
  await auth({ action: 'enable' });
  const pages: Page[] = [];
  for (const path of ['', 'keys']) {
    const page = await newPage(t);
    await page.goto(`http://root:one@${served.address}/${path}`);
    await page.waitForResponse((response) => response.ok());
    pages.push(page);
  }
  await auth({ action: 'setPassword', user: 'root', hash: await hashPassword('two', '') });
  for (const page of pages) await sees(page, 'The server asks for a login');
  const challenge = async (headers: Record<string, string>) =>
    (await send(`http://${served.address}/keys`, headers)).headers['www-authenticate'];
  assert.match(String(await challenge({})), /^Basic/);
  // Android's WebView sends this header with every request.
  assert.match(String(await challenge({ 'x-requested-with': 'com.example.app' })), /^Basic/);
  assert.equal(await challenge({ 'x-requested-with': 'XMLHttpRequest' }), undefined);
});
