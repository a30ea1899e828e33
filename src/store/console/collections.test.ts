import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, type Namespace, op, open } from '../../exports/coterie.ts';
import { AuthRequest } from '../api/command_pb.ts';
import { prefixEnd } from '../client/kv/bytes.ts';
import { UnavailableError } from '../client/kv/errors.ts';
import { EmbeddedBackend } from '../embedded/member/embedded.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { ANY_JSON } from '../recipes/collection/indexes/catalog.ts';
import { LONG_TIMEOUT, serveMember } from '../server/served.fixture.ts';
import { hashPassword } from '../server/services/auth/passwords.ts';
import { rowsOf, usersOf } from './collections.suite.ts';
import { actionOf, consoleForAll, linkTo, listen, type Reply, send, toForm, visitor } from './console.fixture.ts';

/** Opens a page, and submits its form. */
async function submit(base: string, page: string, text = '', headers = {}): Promise<Reply> {
  const action = actionOf(await send(base + page, headers)) ?? assert.fail(`${page} has no form`);
  const own = { origin: new URL(base).origin, 'content-type': 'text/plain' };
  return send(base + action, { ...headers, ...own }, 'POST', toForm(text));
}

function noticeOf({ headers }: Reply): string | null {
  return new URL(String(headers['location']), 'http://console/').searchParams.get('notice');
}

/** Runs `other` just before the store's next commit that writes. */
function beforeNextWrite(store: Namespace, other: () => Promise<unknown>): void {
  const { commit } = store;
  store.commit = async (txn, options) => {
    if (txn.success?.some(({ type }) => type !== 'range')) {
      store.commit = commit;
      await other();
    }
    return commit.call(store, txn, options);
  };
}

test('a user without permission on index keys can edit plain keys, but never silently bypasses an index', async (t) => {
  await using served = await serveMember();
  const store = new BackedStore(new EmbeddedBackend(served.member));
  const users = usersOf(store, 'app/users/');
  await users.put('ada', { email: 'old' });
  await store.put('app/text', 'old');
  await store.put('app/json', '{}');
  const hash = await hashPassword('password', '');
  const grant = (role: string, type: string, prefix: string) => {
    const permission = { type, key: Buffer.from(prefix), end: prefixEnd(Buffer.from(prefix)) };
    return { action: 'grantPermission', role, permission };
  };
  for (const request of [
    { action: 'addUser', user: 'root', hash },
    { action: 'grantRole', user: 'root', role: 'root' },
    ...['narrow', 'reader', 'full'].flatMap((name) => [
      { action: 'addUser', user: name, hash },
      { action: 'addRole', role: name },
      { action: 'grantRole', user: name, role: name },
      grant(name, 'readWrite', 'app/'),
    ]),
    grant('reader', 'read', '_coterie/index/app%2Fusers%2F/definitions'),
    grant('full', 'readWrite', '_coterie/index/app%2Fusers%2F/'),
    { action: 'enable' },
  ])
    assert.notEqual((await served.member.call(AuthRequest.of(request as never))).type, 'refused');

  const member = `http://${served.address}/`;
  const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:password`)}` });
  for (const user of ['narrow', 'reader']) {
    assert.equal(noticeOf(await submit(member, 'edit?key=app/json', '{"a":1}', as(user))), 'saved');
    for (const page of ['edit', 'delete']) {
      const { status, text } = await submit(member, `${page}?key=app/users/ada`, '{"email":"new"}', as(user));
      assert.equal(status, 403);
      assert.match(text, /with its indexes, which needs .* _coterie\/index\/app%2Fusers%2F\//);
    }
  }
  assert.equal(noticeOf(await submit(member, 'edit?key=app/users/ada', '{"email":"new"}', as('full'))), 'saved');
  assert.equal((await users.index('email').get('new'))?.key, 'ada');
  assert.match((await send(`${member}collections`, as('narrow'))).text, /do not allow reading index definitions/);
  assert.match((await send(`${member}collections`, as('full'))).text, /app\/users\/ email .* Only the indexed/);
  const entries = await send(`${member}collection?prefix=app/users/`, as('narrow'));
  assert.match(entries.text, /do not allow reading the indexes .* 1 entry Key email ada new/);
  const lookup = `${member}collection?prefix=app/users/&index=email&value0=new`;
  assert.match((await send(lookup, as('full'))).text, / ada new /);
  assert.equal((await send(lookup, as('reader'))).status, 403);
  assert.equal((await send(`${member}collection?prefix=other/`, as('full'))).status, 403);

  // A mounted console has only its user's permissions.
  const mount = async (user: string): Promise<string> => {
    const client = connect(served.address, { ...LONG_TIMEOUT, user, password: 'password' });
    t.after(() => client.close());
    return listen(t, consoleForAll(client, { allowWrites: true }));
  };
  await submit(await mount('full'), 'edit?key=app/users/ada', '{"email":"newest"}');
  assert.equal((await users.index('email').get('newest'))?.key, 'ada');
  const narrow = await mount('narrow');
  assert.equal(noticeOf(await submit(narrow, 'edit?key=app/text', 'new')), 'saved');
  assert.match((await send(`${narrow}edit?key=app/users/ada`)).text, /cannot check whether this key is in an indexed/);
  const saved = await submit(narrow, 'edit?key=app/users/ada', '{"email":"raw"}');
  assert.match((await send(narrow + saved.headers['location'])).markup, /was saved. The console could not check/);
  assert.equal(noticeOf(await submit(narrow, 'delete?key=app/users/ada')), 'deleted-unchecked');
});

test('an edit fails if a concurrent write takes its unique value, and warns of an index added meanwhile', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  const users = usersOf(store, 'users/');
  await users.put('ada', { email: 'old' });
  beforeNextWrite(store, () => users.put('eve', { email: 'new' }));
  assert.equal((await visit(actionOf(await visit('edit?key=users/ada')), 'POST', '{"email":"new"}')).status, 409);
  assert.equal((await users.index('email').get('new'))?.key, 'eve');

  await store.put('late/ada', '{"email":"old"}');
  beforeNextWrite(store, () => usersOf(store, 'late/').index('email').build());
  const saved = await visit(actionOf(await visit('edit?key=late/ada')), 'POST', '{"email":"new"}');
  assert.equal(noticeOf(saved), 'saved-unchecked');
});

test('while the index keys are unavailable, only values that are not JSON objects can be changed', async (t) => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  await usersOf(store, 'users/').put('ada', { email: 'a' });
  for (const key of ['refused', 'silent']) await store.put(key, 'off');
  const saveEntry = actionOf(await visit('edit?key=users/ada'));
  const { sendRead } = store;
  let fail = (_signal: AbortSignal): Promise<never> => Promise.reject(new UnavailableError('the shard is down'));
  store.sendRead = (txn, options) =>
    txn.success?.some(({ key }) => Buffer.from(key).includes('_coterie/'))
      ? fail(options?.signal)
      : sendRead.call(store, txn, options);
  const saveFlag = actionOf(await visit('edit?key=refused'));
  assert.equal((await visit(saveEntry, 'POST', 'text')).status, 503);
  assert.equal((await visit(saveFlag, 'POST', '{"email":"b"}')).status, 503);
  assert.equal(noticeOf(await visit(saveFlag, 'POST', 'on')), 'saved');

  const timers = t.mock.method(store.clock, 'after', () => () => {});
  fail = async (signal) => {
    timers.mock.calls.at(-1).arguments[1]();
    throw signal.reason;
  };
  assert.equal(noticeOf(await visit(actionOf(await visit('delete?key=silent')), 'POST')), 'deleted');
});

test('the console changes no index key, no index outside its namespace, and nothing when it is read-only', async (t) => {
  await using store = await open(':memory:');
  await usersOf(store, 't1/users/').put('ada', { email: 'a' });
  await usersOf(store.namespace('t2/'), 'users/').put('ada', { email: 'a' });
  const { revision } = await store.commit({});
  const refusals = [
    [store, '_coterie/index/t1%2Fusers%2F/definitions', /part of an index/],
    [store, 't2/_coterie/index/users%2F/definitions', /part of an index/],
    [store.namespace('t1/'), 'users/ada', /indexes outside this namespace/],
  ] as const;
  for (const [view, key, why] of refusals) {
    const visit = visitor(() => view);
    const query = new URLSearchParams({ key, revision: String((await view.get(key))?.modRevision), style: 'lf' });
    for (const page of ['edit', 'delete']) assert.match((await visit(`${page}?${query}`)).text, why);
    for (const action of ['save', 'delete'])
      assert.match((await visit(`action?do=${action}&${query}`, 'POST', '{}')).text, why);
  }
  const readOnly = await listen(t, consoleForAll(store));
  assert.equal(linkTo(await send(`${readOnly}key?key=t1/users/ada`), 'Delete'), undefined);
  assert.equal((await send(`${readOnly}delete?key=t1/users/ada`)).status, 403);
  assert.match((await send(`${readOnly}collection?prefix=t1/users/&index=email&value0=a`)).text, / ada a /);
  assert.equal((await store.commit({})).revision, revision);
});

test('a non-JSON entry can be repaired or deleted, and any text is accepted once the indexes are dropped', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  const users = usersOf(store, 'users/');
  await users.put('ada', { email: 'a' });
  await store.commit({ success: [op.put('users/bob', 'broken'), op.put('users/eve', Uint8Array.of(0xff))] });
  await visit(actionOf(await visit('edit?key=users/bob')), 'POST', '{"email":"b"}');
  await visit(actionOf(await visit('delete?key=users/eve')), 'POST');
  assert.deepEqual([await rowsOf(store, 'users/'), await users.count()], [['ada', 'bob'], 2]);
  for (const name of ['email', 'team']) await users.dropIndex(name);
  assert.equal((await visit(actionOf(await visit('edit?key=users/bob')), 'POST', 'text')).status, 303);
});

test('a lookup tells the types of values apart, and explains a lookup that is not possible', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  const users = usersOf(store, 'users/');
  const emails = { number: 7, string: '7', yes: true, word: 'true', empty: '', markup: '<b>' };
  for (const [key, email] of Object.entries(emails)) await users.put(`k-${key}`, { email });
  const lookUp = (query: string) => visit(`collection?prefix=users/&${query}`);
  const typed = { number: '7', string: '"7"', yes: 'true', word: '"true"', empty: '""', markup: '<b>' };
  for (const [key, text] of Object.entries(typed))
    assert.deepEqual((await lookUp(`index=email&value0=${text}`)).text.match(/k-\w+/g), [`k-${key}`]);
  assert.match((await lookUp('index=email&value0=null')).text, /leaves out entries whose email is null/);
  assert.match((await lookUp('index=team&value1=1')).text, /enter a value for team/);
  assert.equal((await lookUp('index=other')).status, 404);
});

test('a lookup finds a time in any format, and a non-normalized stored time by its exact text', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  const users = usersOf(store, 'users/');
  await users.put('k-new', { email: '2030-01-01T12:00:00.000Z' });
  await store.put('users/k-old', '{"email":"2031-01-01T12:00Z"}');
  await users.index('email').build();
  for (const [key, time] of Object.entries({ 'k-new': '2030-01-01T07:00-05:00', 'k-old': '2031-01-01T12:00Z' }))
    assert.deepEqual((await visit(`collection?prefix=users/&index=email&value0=${time}`)).text.match(/k-\w+/g), [key]);
});

test('a collection page stops after 50 stale index rows or a few megabytes, and "Next page" continues from there', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  const users = usersOf(store, 'users/');
  for (let at = 100; at < 152; at += 1) await users.put(`u${at}`, { email: at });
  await store.delete({ from: 'users/u100', to: 'users/u151' });
  const stale = await visit('collection?prefix=users/&index=email');
  assert.match(stale.text, /No entry on this page matches. Skipped 50 index rows/);
  assert.match((await visit(linkTo(stale, 'Next page'))).text, /u151 151 Skipped 1 index row /);

  const large = usersOf(store, 'large/');
  for (let at = 1; at <= 7; at += 1) await large.put(`u${at}`, { email: at, text: 'x'.repeat(900_000) });
  for (const query of ['', '&index=email']) {
    const first = await visit(`collection?prefix=large/${query}`);
    assert.deepEqual(first.text.match(/u\d/g), ['u1', 'u2', 'u3', 'u4', 'u5']);
    assert.deepEqual((await visit(linkTo(first, 'Next page'))).text.match(/u\d/g), ['u6', 'u7']);
  }
});

test('any prefix is shown as a table, with exact numbers and including non-object values', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  await store.put('raw/a', '{"id":12345678901234567890,"zip":"123","<i":[1,null]}');
  await store.put('raw/b', 'plain text');
  const { text } = await visit(linkTo(await visit('keys?prefix=raw/'), 'Show as a table'));
  assert.match(text, /Key id zip &lt;i Value a 12345678901234567890 &quot;123&quot; \[1,null\] b plain text/);
  assert.match((await visit('collections')).text, /No indexed collections/);
});

test('the progress of an index build is shown, and lookups wait until it finishes', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  for (const start of [100, 200])
    await store.commit({ success: Array.from({ length: 100 }, (_, at) => op.put(`tasks/${start + at}`, '{"due":1}')) });
  const tasks = store.collection('tasks/', ANY_JSON as never, { indexes: { due: { fields: ['due'] as never } } });
  await tasks.put('299', { due: 2 });
  assert.match((await visit('collections')).text, /tasks\/ due due building no progress yet/);
  for (const key of ['tasks/100', 'tasks/298']) await store.put(key, '{"due":[]}');
  const during: string[] = [];
  await tasks.index('due').build({
    async onProblem({ key }) {
      during.push((await visit('collection?prefix=tasks/&index=due')).text);
      await tasks.delete(key);
    },
  });
  assert.match(during.join(), /building 0% 0 of 200 entries A lookup needs a ready index.* building 60% 120 of 199 /);
  assert.match((await visit('collections')).text, /tasks\/ due due ready/);
});
