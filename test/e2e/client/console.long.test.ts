import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { open } from '../../../src/exports/coterie.ts';
import { rowsOf, usersOf } from '../../../src/store/console/collections.suite.ts';
import { consoleForAll, failJob, send } from '../../../src/store/console/console.fixture.ts';
import { FAILED_LIMITS } from '../../../src/store/console/failed-jobs.ts';
import { CronKeys } from '../../../src/store/recipes/cron/cron-keys.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { SHOW_STDERR, Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { answer, leave, listen, newPage, skip } from './console-browser.ts';

const MARKUP = `</pre></bdi>"'><img src=x onerror="document.title='ran'"><script>document.title='ran'</script>`;
const INDEX = new URL('../../../src/exports/coterie.ts', import.meta.url);

for (const way of ['the option of open()', 'a mounted handler']) {
  test(`through ${way}, the console escapes data, shows live changes and retries a job`, { skip }, async (t) => {
    let base = '';
    const onListening = (url: string) => (base = url);
    await using store = await open(':memory:', { console: { port: 0, allowWrites: true, onListening } });
    if (way === 'a mounted handler')
      base = `${await listen(t, consoleForAll(store, { path: '/a/b', allowWrites: true }))}a/b`;
    await store.put(`text/${MARKUP}\u202e`, MARKUP);
    await failJob(store, MARKUP, MARKUP, MARKUP, MARKUP);
    await using _cron = await store.cron(MARKUP, '0 3 * * *', async () => {});
    await using _lock = await store.lock(MARKUP, { ttlSeconds: 600 });
    const page = await newPage(t);
    const problems: string[] = [];
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('console', (message) => /Content Security/.test(message.text()) && problems.push(message.text()));
    const showsText = async (): Promise<void> => {
      await page.locator('main').getByText(MARKUP).first().waitFor();
      assert.equal(await page.locator('img, main script').count(), 0);
      assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'), page.url());
    };
    const section = async (name: string): Promise<void> => {
      await page.getByRole('navigation').getByRole('link', { name }).click();
      await page.getByRole('heading', { name, level: 1 }).waitFor();
    };

    await page.goto(base);
    for (const name of ['Crons', 'Locks', 'Leases', 'Keys']) {
      await section(name);
      await showsText();
      if (name === 'Locks') assert.equal(await page.locator('tbody tr').count(), 1, "the cron's worker is no lock");
    }
    await page.getByLabel('Prefix').fill('text/');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.waitForURL(/prefix=text/);
    await page.getByRole('link', { name: /^text\/.*\\u202e$/ }).click();
    await page.getByRole('heading', { name: 'History' }).waitFor();
    await showsText();
    await leave(page);
    await store.put(`text/${MARKUP}\u202e`, 'changed');
    await page.locator('pre').getByText('changed').waitFor();

    await section('Queues');
    await page.getByRole('link', { name: MARKUP }).click();
    await page.getByText('Stack trace').click();
    await leave(page);
    await store.queue(MARKUP).add('another');
    await page.getByRole('link', { name: 'waiting 1' }).waitFor();
    assert.ok(await page.locator('details pre').isVisible(), 'a live update keeps the stack trace open');
    await showsText();
    page.once('dialog', (dialog) => dialog.accept());
    await page.getByRole('button', { name: 'Retry', exact: true }).click();
    await page.getByText(`The job ${MARKUP} was queued again.`).waitFor();
    assert.equal((await store.queue(MARKUP).get(MARKUP))?.state, 'waiting');
    assert.deepEqual(problems, []);
  });
}

test('an operator looks up an entry, corrects it after a validation error, and deletes it', { skip }, async (t) => {
  await using store = await open(':memory:');
  const users = usersOf(store.namespace('t1/'), 'users/');
  await users.put('ada', { email: 'ada@exmaple.com', [MARKUP]: MARKUP });
  await users.put('eve', { email: 'eve@example.com' });
  const page = await newPage(t);
  const choose = (name: string) => page.getByRole('link', { name, exact: true }).click();
  await page.goto(`${await listen(t, consoleForAll(store.namespace('t1/'), { path: '/a', allowWrites: true }))}a/`);
  await choose('Collections');
  await choose('email');
  await page.getByLabel('email').fill('ada@exmaple.com');
  await page.getByRole('button', { name: 'Look up' }).click();
  await page.getByRole('heading', { name: 'Entries with email' }).waitFor();
  assert.equal(await page.locator('img, main script').count(), 0);
  assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
  await choose('ada');
  await choose('Edit the value');
  await page.getByLabel('Value').fill('{"email":"eve@example.com"}');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('is unique').waitFor();
  await page.getByLabel('Value').fill((await page.getByLabel('Value').inputValue()).replace('eve', 'ada'));
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('The value of users/ada was saved.').waitFor();
  assert.equal((await users.index('email').get('ada@example.com'))?.key, 'ada');
  await choose('Delete the key…');
  await page.getByRole('button', { name: 'Delete the key' }).click();
  await page.getByText('The key users/ada was deleted.').waitFor();
  assert.deepEqual(await rowsOf(store.namespace('t1/'), 'users/'), ['eve']);
});

test("a collection's table shows each entry on one line, and keeps its scroll position on updates", {
  skip,
}, async (t) => {
  await using store = await open(':memory:');
  const order = {
    email: 'ada.lovelace@analytical-engines.example.com',
    status: 'paid',
    total: 1299,
    createdAt: '2024-01-31T12:00:00.000Z',
    items: [{ sku: 'tea-earl-grey', quantity: 2 }],
    address: { street: "12 St James's Square", city: 'London' },
    note: 'Leave it with the porter.\nRing twice, and then wait for a minute or two.',
  };
  await store.put('orders/1', '{"total":1}');
  await store.put('orders/65a1b2c3d4e5f60718293a4b', JSON.stringify(order));
  const page = await newPage(t);
  await page.setViewportSize({ width: 1280, height: 600 });
  await page.goto(`${await listen(t, consoleForAll(store, { path: '/a' }))}a/collection?prefix=orders/`);
  const entries = page.locator('.entries');
  const assertEqualHeights = async (): Promise<void> => {
    const heights = await entries.locator('tbody tr').evaluateAll((rows) => rows.map((row) => row.clientHeight));
    assert.ok(Math.max(...heights) - Math.min(...heights) <= 2, `the rows have the heights ${heights}`);
  };
  await assertEqualHeights();
  assert.ok(await entries.evaluate((table) => table.scrollWidth <= table.clientWidth));

  await page.setViewportSize({ width: 720, height: 600 });
  await entries.evaluate((table) => table.scrollTo(50, 0));
  await store.put(`orders/${'a long key '.repeat(30)}`, 'not JSON '.repeat(30));
  await page.getByRole('heading', { name: '3 entries' }).waitFor();
  await assertEqualHeights();
  assert.equal(await entries.evaluate((table) => table.scrollLeft), 50);
  assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
});

test('an operator finds the errors of a queue, retries one group and discards the rest', { skip }, async (t) => {
  let base = '';
  await using store = await open(':memory:', {
    console: { port: 0, allowWrites: true, onListening: (url) => (base = url) },
  });
  const limits = { ...FAILED_LIMITS };
  t.after(() => Object.assign(FAILED_LIMITS, limits));
  FAILED_LIMITS.actionJobs = 50;
  const queue = store.queue<number>('payments', { attempts: 1 });
  await queue.addMany(Array.from({ length: 117 }, (_, value) => ({ value, id: `order/${value}` })));
  const fail = (value: number) => new Error(value < 100 ? `timed out after ${value} ms` : `card ${value} declined`);
  const failing = queue.work(({ value }) => Promise.reject(fail(value)), { concurrency: 20, onError: () => {} });
  await until(
    async () => (await queue.counts()).failed === 117 || undefined,
    () => 'the jobs to fail',
  );
  await failing.close();
  const page = await newPage(t);
  const click = (name: string, choice: 'accept' | 'dismiss') =>
    answer(page.getByRole('button', { name }).first(), choice);

  await page.goto(`${base}queues`);
  await page.getByRole('link', { name: 'payments' }).click();
  await page.getByRole('img', { name: /^0 completed and 117 failed/ }).waitFor();
  assert.deepEqual(await page.locator('.group > b').allTextContents(), ['100', '17']);
  assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
  assert.match(await click('Discard all', 'dismiss'), /^Delete all 117 failed jobs/);
  assert.match(
    await click('Retry jobs with this error', 'accept'),
    /^Retry 100 failed jobs with the error "timed out after # ms" in the queue "payments"\?\n\n(1 × timed out after \d+ ms\n){5}Other messages: 95\.$/,
  );
  await page.getByText('Queued 100 jobs again in the queue payments.').waitFor();
  await page.getByText('This queue has 100 unfinished jobs and no worker.').waitFor();
  await click('Discard all 17', 'accept');
  await page.getByText('Deleted 17 jobs from the queue payments.').waitFor();

  await page.getByLabel('Job id').fill('order/7');
  await page.getByRole('button', { name: 'Find job' }).click();
  await page.getByText('timed out after 7 ms').first().waitFor();
  await leave(page);
  await using _worker = queue.work(async ({ value }) => ({ charged: value }));
  await page.getByText('"charged": 7').waitFor();
});

test('a cross-origin form changes nothing, and a page reports when its store has closed', { skip }, async (t) => {
  let base = '';
  await using store = await open(':memory:', {
    console: { port: 0, allowWrites: true, onListening: (url) => (base = url) },
  });
  const form = `<form method="post" action="${base}action?do=pause&name=mail"><button>Send</button></form>`;
  const page = await newPage(t);
  await page.goto(await listen(t, (_, response) => response.setHeader('content-type', 'text/html').end(form)));
  await page.getByRole('button').click();
  await page.getByText('requests from other sites are not allowed').waitFor();
  assert.equal(await store.queue('mail').isPaused(), false);

  await page.goto(`${base}keys`);
  const idle = connectTcp(Number(new URL(base).port), '127.0.0.1').on('error', () => {});
  await once(idle, 'connect');
  await store.close();
  await page.getByText('The server is not responding').waitFor();
});

test("an operator follows a problem's link, edits values without losing bytes or input, and revokes a lease", {
  skip,
}, async (t) => {
  let base = '';
  await using store = await open(':memory:', {
    console: { port: 0, allowWrites: true, onListening: (url) => (base = url) },
  });
  await failJob(store, 'mail', '1', 'value', 'no such mailbox');
  const page = await newPage(t);
  await page.goto(base);
  await page.getByRole('link', { name: 'Queue mail has 1 failed job' }).click();
  await page.getByText('no such mailbox').first().waitFor();

  const field = page.getByLabel('Value');
  const startEditing = async (): Promise<void> => {
    await page.goto(`${base}key?key=key`);
    await page.getByRole('link', { name: 'Edit the value' }).click();
    await field.fill(`${await field.inputValue()}!`);
  };
  const binary = Buffer.from([0xff, 0, 13, 10, 10, 92, 110]);
  for (const value of [
    binary,
    ...['\na\r\nb', '\r\na\r\n', `\n</textarea>${MARKUP}&amp;é\n`].map((text) => Buffer.from(text)),
  ]) {
    await store.put('key', value);
    await startEditing();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('The value of key was saved.').waitFor();
    assert.deepEqual(Buffer.from((await store.get('key'))?.value ?? []), Buffer.concat([value, Buffer.from('!')]));
  }
  await store.put('key', 'mine');
  await startEditing();
  await store.put('key', 'theirs');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Not saved: the key has changed').waitFor();
  assert.equal(await field.inputValue(), 'mine!');
  assert.equal((await store.get('key'))?.valueText, 'theirs');

  await using _lock = await store.lock('stuck', { ttlSeconds: 600 });
  await page.goto(`${base}locks`);
  await page
    .getByRole('row', { name: `pid ${process.pid} on` })
    .locator('code')
    .click();
  await page.getByRole('link', { name: 'Revoke this lease' }).click();
  await page.getByText('deletes the key below').waitFor();
  await page.getByRole('button', { name: 'Revoke the lease' }).click();
  await page.getByText(/The lease [\da-f]{16} was revoked/).waitFor();
  assert.equal(await store.count({ prefix: 'stuck/' }), 0);
});

test('a page shows the age of its data, and does not mistake a login page for an update', { skip }, async (t) => {
  await using store = await open(':memory:');
  const handler = consoleForAll(store);
  let isLoggedIn = true;
  const base = await listen(t, (request, response) =>
    isLoggedIn ? handler(request, response) : response.end('<main>Log in</main>'),
  );
  const page = await newPage(t);
  await page.goto(`${base}keys`);
  isLoggedIn = false;
  await page.getByText('asks for a login, so this page is out of date').waitFor();
  await page.getByText(/Shown as of \d+ \w+ ago/).waitFor();
  assert.equal(await page.getByText('Log in').count(), 0);
});

test('the console does not keep a process alive', async () => {
  const program = `const { open } = await import('${INDEX}'); await open(':memory:', { console: 0 });`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { timeout: PATIENCE_MS });
});

test("an instance's console options apply to the console port, while the cluster port stays read-only", async (t) => {
  const directory = temporaryDirectory(t);
  const own = `127.0.0.1:${(await freePorts(1))[0]}`;
  let base = '';
  const console = { port: 0, allowWrites: true, onListening: (url: string) => (base = url) };
  await using store = await open(directory, { name: 'a', cluster: { a: own }, console });
  await store.put('greeting', 'hello');
  for (const [url, status] of [
    [`http://${own}/`, 403],
    [base, 303],
  ] as const) {
    assert.match((await send(`${url}keys`)).text, /greeting hello/);
    assert.match((await send(url)).text, /Members .* Recent elections/);
    assert.equal(
      (await send(`${url}action?do=pause&name=mail`, { origin: new URL(url).origin }, 'POST')).status,
      status,
    );
  }
});

test("the console's request handler works in a bundle", async (t) => {
  const directory = temporaryDirectory(t);
  const contents = `import { createServer } from 'node:http';
    import { open } from './coterie.ts';
    import { createConsole } from './console.ts';
    open(':memory:').then(async (store) => {
      await store.put('greeting', 'hello');
      const server = createServer(createConsole(store, { authorize: () => true })).listen(0, '127.0.0.1', async () => {
        console.log(await (await fetch('http://127.0.0.1:' + server.address().port + '/keys')).text());
        server.close();
      });
    });`;
  const outfile = join(directory, 'app.cjs');
  const { build } = await import('esbuild');
  const stdin = { contents, resolveDir: fileURLToPath(new URL('.', INDEX)) };
  await build({ stdin, outfile, bundle: true, minify: true, platform: 'node', target: 'node26', logLevel: 'silent' });
  assert.match((await promisify(execFile)(process.execPath, [outfile])).stdout, /greeting.*hello/);
});

test('coterie up passes --console to its members', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'coterie-console-'));
  const port = Math.min(...(await freePorts(2)));
  const flags = ['--nodes', '1', '--data', directory, '--client-port', String(port), '--console', 'write'];
  const up = new Subprocess('up').spawn(process.execPath, [MAIN, 'up', ...flags], SHOW_STDERR);
  t.after(async () => {
    await up.end('SIGINT');
    rmSync(directory, { recursive: true, force: true });
  });
  await up.line(/tolerates/);
  const origin = `http://127.0.0.1:${port}`;
  assert.equal((await send(`${origin}/action?do=pause&name=mail`, { origin }, 'POST')).status, 303);
});

test('a cron with a long error and skipped times fits a window of any width', { skip }, async (t) => {
  await using store = await open(':memory:');
  await using _cron = await store.cron('c', '0 0 0 1 1 * 2199', () => {}, {
    timeZone: 'America/Argentina/Buenos_Aires',
  });
  const [keys, at, error] = [new CronKeys('c'), new Date(), 'x'.repeat(1_000)];
  const success = [
    keys.putLastRun({ at, finishedAt: at, outcome: 'failed', error, attempt: 1, isTriggered: false }),
    keys.putSkipped([{ schedule: '', reason: 'overlap', fromMs: 0, toMs: 1_000, count: null }]),
  ];
  await store.commit({ success });
  const page = await newPage(t);
  await page.goto(`${await listen(t, consoleForAll(store, { allowWrites: true }))}crons`);
  await page.getByText(error).waitFor();
  for (const width of [360, 720, 1_100]) {
    await page.setViewportSize({ width, height: 800 });
    assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'), `${width} pixels`);
  }
});
