// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, type Namespace, open } from '../../exports/coterie.ts';
import { Permission } from '../api/auth_pb.ts';
import { prefixEnd } from '../client/kv/bytes.ts';
import { leaseDigits } from '../machine/lease/leases.ts';
import { LONG_TIMEOUT, serveMember } from '../server/served.fixture.ts';
import {
  actionOf,
  consoleForAll,
  failJob,
  linkTo,
  listen,
  type Reply,
  send,
  shows,
  toForm,
  toReply,
} from './console.fixture.ts';
import { permittedKeys } from './permissions.ts';
import { respond } from './respond.ts';

function post(base: string, action: string | undefined, body?: string): Promise<Reply> {
  const headers = { origin: new URL(base).origin, 'content-type': 'text/plain' };
  return send(base + (action ?? assert.fail('no such form')), headers, 'POST', body);
}

/** Adds one of everything, with `word` in all names and values. */
async function fill(store: Namespace, word: string): Promise<void> {
  await store.put(`${word}-key`, word);
  await store.put(`${word}-leased`, word, { lease: await store.lease(600) });
  await store.lock(`${word}-lock`, { ttlSeconds: 600 });
  await failJob(store, `${word}-queue`, `${word}-job`, word, word);
  await store.cron(`${word}-cron`, '0 0 0 1 1 * 2199', () => {});
}

/** Follows every link and search form, checks that all but `Leave` stay below `base`, and returns all the markup. */
async function crawl(base: string): Promise<string> {
  const urls = new Set([base]);
  let all = '';
  for (const url of urls) {
    const { markup, status } = await send(url);
    assert.ok(status < 500, url);
    all += markup;
    const own = markup.replace(/<a [^>]*>(Leave|Open as a namespace)<\/a>/g, '');
    for (const [, target = ''] of own.matchAll(/ (?:href|action)="([^"]*)"/g)) {
      const { href } = new URL(target.replaceAll('&amp;', '&'), url);
      if (href.startsWith('data:')) continue;
      assert.match(href.slice(base.length), /^[a-z]*(\?|$)/, href);
      assert.ok(href.startsWith(base), href);
      // Skip the many keys of queues and crons, whose pages are no different from those of other keys.
      if (!/[?&](key|prefix)=(queue|cron)/.test(href)) urls.add(href);
    }
  }
  return all;
}

test('no page of a namespace, mounted or entered, shows or links to anything outside it', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await Promise.all([
    fill(store.namespace('t1/'), 'mine'),
    fill(store.namespace('t10/'), 'FOREIGN'),
    fill(store, 'FOREIGN'),
  ]);
  const mounted = await listen(t, consoleForAll(store.namespace('t1/'), { path: '/admin', allowWrites: true }));
  for (const base of [`${mounted}admin/`, `http://${served.address}/namespaces/t1:/`]) {
    await shows(base, /Queue mine-queue has 1 failed job/);
    const all = await crawl(base);
    assert.doesNotMatch(all, /FOREIGN|Members/);
    for (const kind of ['key', 'leased', 'job', 'cron']) assert.match(all, new RegExp(`mine-${kind}`));
    assert.match((await send(`${base}locks`)).text, /mine-lock [\da-f]{16} /);
    assert.match((await send(`${base}leases`)).text, /mine-leased/);
    assert.match((await send(`${base}crons`)).markup, /Namespace <b><bdi class="data">t1\/</);
  }
  assert.equal(linkTo(await send(`${mounted}admin/keys`), 'Leave'), undefined);
});

test('the operator enters a namespace, acts inside it, enters a nested one, and leaves', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const prefix = '../a:b é%?/';
  const view = store.namespace(prefix);
  for (const home of [`http://${served.address}/`, await listen(t, consoleForAll(store, { allowWrites: true }))]) {
    const enter = async (from: string, typed: string): Promise<string> => {
      const { headers } = await send(`${from}namespaces?prefix=${encodeURIComponent(typed)}`);
      return new URL(String(headers['location']), from).href;
    };
    await Promise.all([store.put('plan', 'outside'), view.put('plan', 'old'), view.put('sub/plan', 'nested')]);
    const base = await enter(home, prefix);
    await post(base, actionOf(await send(`${base}edit?key=plan`)), toForm('new'));
    assert.deepEqual([(await view.get('plan'))?.valueText, (await store.get('plan'))?.valueText], ['new', 'outside']);
    assert.equal((await post(base, 'action?do=pause&name=mail')).status, 303);
    assert.deepEqual([await view.queue('mail').isPaused(), await store.queue('mail').isPaused()], [true, false]);

    const nested = await enter(base, 'sub/');
    assert.equal(new URL(linkTo(await send(`${base}keys?prefix=sub/`), 'Open as') ?? '', base).href, nested);
    const keys = await send(`${nested}keys`);
    assert.match(keys.text, /1 key.* plan nested /);
    assert.equal(new URL(linkTo(keys, 'Leave') ?? '', nested).href, home);

    for (const bad of ['namespaces?prefix=t1', 'namespaces?prefix=', 'namespaces/t1/keys', 'namespaces/%ff:/keys'])
      assert.equal((await send(home + bad)).status, 400, bad);
    assert.match((await send(`${home}namespaces?prefix=${'a'.repeat(512)}/`)).text, /at most 512 bytes/);
  }
});

test('a namespace revokes only a lease whose keys are all inside it', async (t) => {
  await using store = await open(':memory:');
  const base = await listen(t, consoleForAll(store.namespace('t1/'), { allowWrites: true }));
  const leaseOf = async (...keys: string[]) => {
    const lease = await store.lease(600);
    for (const key of keys) await store.put(key, '', { lease });
    return { lease, id: leaseDigits(lease.id) };
  };
  const [own, shared, foreign, empty] = [
    await leaseOf('t1/a'),
    await leaseOf('t1/b'),
    await leaseOf('t10/a'),
    await leaseOf(),
  ];
  const confirmed = actionOf(await send(`${base}revoke?id=${shared.id}`));
  await store.put('t10/b', '', { lease: shared.lease });
  assert.partialDeepStrictEqual(await post(base, confirmed), { status: 403 });
  assert.match((await send(`${base}lease?id=${shared.id}`)).text, /keys 1 Key b This lease may have keys outside/);
  assert.match((await send(`${base}leases`)).text, /^ ?2 leases/);
  for (const { id } of [foreign, empty]) {
    assert.equal((await send(`${base}lease?id=${id}`)).status, 404);
    assert.equal((await post(base, confirmed?.replace(shared.id, id))).status, 404);
  }
  assert.equal((await post(base, actionOf(await send(`${base}revoke?id=${own.id}`)))).status, 303);
  assert.deepEqual([await store.count({ prefix: 't1/' }), await store.count({ prefix: 't10/' })], [1, 2]);
});

test("in an entered namespace, the viewer's permissions are checked against the full keys", async () => {
  await using store = await open(':memory:');
  for (const key of ['t1/a', 't2/a', 't2/open/a', 't3/a']) await store.put(key, 'value');
  const grant = (type: Permission['type'], prefix: string): Permission =>
    Permission.of({ type, key: Buffer.from(prefix), end: prefixEnd(Buffer.from(prefix)) });
  const permitted = permittedKeys([grant('readWrite', 't1/'), grant('read', 't2/open/'), grant('readWrite', 'a')]);
  const visit = async (path: string, query = ''): Promise<Reply> => {
    const viewer = { store, user: 'ann', ...permitted, allowWrites: true };
    const { status, headers, body } = await respond(viewer as never, 'GET', path, new URLSearchParams(query));
    return toReply(status, headers, body);
  };
  assert.doesNotMatch((await visit('namespaces/t1:/keys')).text, /your roles/);
  assert.notEqual(linkTo(await visit('namespaces/t1:/key', 'key=a'), 'Edit'), undefined);
  assert.match((await visit('namespaces/t2:/keys')).text, /1 key\. Only the keys that your roles .* open\/a value/);
  assert.equal(linkTo(await visit('namespaces/t2:/key', 'key=open/a'), 'Edit'), undefined);
  assert.equal((await visit('namespaces/t3:/keys')).status, 403);
});

test("a console mounted on a namespace checks its user's permissions against the full keys", async (t) => {
  await using store = await open(':memory:');
  for (const key of ['t1/a', 't1/open/a']) await store.put(key, 'value');
  const permission = Permission.of({ type: 'read', key: Buffer.from('t1/open/'), end: Buffer.from('t1/open0') });
  t.mock.method(store as never, 'queryPermissions', async () => [permission]);
  const base = await listen(t, consoleForAll(store.namespace('t1/')));
  assert.match(
    (await send(new URL('/keys', base).href)).text,
    /1 key\. Only the keys that your roles .* open\/a value/,
  );
});

test("the store's lock page does not mistake a namespace's workers or candidates for locks", async (t) => {
  await using store = await open(':memory:');
  await fill(store.namespace('t1/'), 'mine');
  await store.namespace('t1/').elect('boss', { value: 'me' });
  const { text } = await send(`${await listen(t, consoleForAll(store))}locks`);
  assert.deepEqual(text.match(/t1\/\S+/g), ['t1/boss', 't1/mine-lock']);
});

test("a member's cluster page reports the problems of the monitored namespaces", async () => {
  await using served = await serveMember({ monitoredNamespaces: ['t1/'] });
  await using store = connect(served.address, LONG_TIMEOUT);
  await failJob(store.namespace('t1/'), 'mail', 'job', 1, 'no such mailbox');
  const home = `http://${served.address}/`;
  const page = await shows(home, /Queue mail in t1\/ has 1 failed job/);
  assert.match((await send(home + linkTo(page, 'Queue mail'))).text, /no such mailbox/);
});
