// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { createConsole } from '../../exports/console.ts';
import { type OpenConsoleOptions, op, open, type Store } from '../../exports/coterie.ts';
import { AuthRequest } from '../api/command_pb.ts';
import { LeaseTimeToLiveRequest } from '../api/lease_pb.ts';
import { prefixEnd } from '../client/kv/bytes.ts';
import { EmbeddedBackend } from '../embedded/member/embedded.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { toPrincipal, UNAUTHENTICATED } from '../machine/auth/principal.ts';
import { serveMetrics } from '../server/etcd.ts';
import { hostCheckFor } from '../server/security.ts';
import { serveMember } from '../server/served.fixture.ts';
import { hashPassword } from '../server/services/auth/passwords.ts';
import { clientSite } from '../server/services/http/site.ts';
import { consoleForAll, failJob, linkTo, listen, send } from './console.fixture.ts';
import { memberConsole } from './member.ts';

async function openWithConsole(t: TestContext, options: OpenConsoleOptions = {}): Promise<[Store, string]> {
  let base = '';
  const store = await open(':memory:', { console: { port: 0, ...options, onListening: (url) => (base = url) } });
  t.after(() => store.close());
  return [store, base];
}

const from = (base: string) => ({ origin: new URL(base).origin });

test('only a POST from the console itself writes, and only if writes are enabled', async (t) => {
  const [store, own] = await openWithConsole(t, { allowWrites: true });
  const pause = 'action?do=pause&name=mail';
  for (const base of [own, await listen(t, consoleForAll(store, { allowWrites: true }))]) {
    assert.equal((await send(base + pause, from(base))).status, 405);
    const foreign = [
      {},
      { origin: 'http://other.test' },
      { origin: 'null' },
      { ...from(base), 'sec-fetch-site': 'same-site' },
      { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' },
      { host: 'rebound.test', origin: 'http://rebound.test', 'sec-fetch-site': 'same-origin' },
    ];
    for (const headers of foreign) assert.equal((await send(base + pause, headers, 'POST')).status, 403);
    assert.equal(await store.queue('mail').isPaused(), false);
    assert.equal((await send(base + pause, from(base), 'POST')).status, 303);
    assert.equal(await store.queue('mail').isPaused(), true);
    await store.queue('mail').resume();
  }
  for (const base of [(await openWithConsole(t))[1], await listen(t, consoleForAll(store))])
    assert.partialDeepStrictEqual(await send(base + pause, from(base), 'POST'), { status: 403 });
  assert.equal(await store.queue('mail').isPaused(), false);
});

test('other sites may link to a page, and may not load or frame it', async (t) => {
  const [store, own] = await openWithConsole(t);
  for (const base of [own, await listen(t, consoleForAll(store))]) {
    const crossSite = (mode: string, dest: string) =>
      send(`${base}keys`, { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': mode, 'sec-fetch-dest': dest });
    const page = await crossSite('navigate', 'document');
    assert.equal(page.status, 200);
    assert.match(
      String(page.headers['content-security-policy']),
      /^default-src 'none'(?!.*unsafe).*frame-ancestors 'none'/,
    );
    assert.equal((await crossSite('navigate', 'iframe')).status, 403);
    assert.equal((await crossSite('no-cors', 'script')).status, 403);
    assert.equal((await send(`${base}keys`, { host: 'rebound.test' })).status, 403);
  }
});

test('a handler is mounted below a path, by its option or by a framework', async (t) => {
  await using store = await open(':memory:');
  const atRoot = consoleForAll(store);
  const byOption = await listen(t, consoleForAll(store, { path: '/admin/keys/' }));
  const likeExpress = await listen(t, (request, response) => {
    const url = request.url?.slice('/admin/keys'.length) || '/';
    void atRoot(Object.assign(request, { originalUrl: request.url, url }), response);
  });
  for (const base of [byOption, likeExpress]) {
    assert.equal((await send(`${base}admin/keys`)).headers['location'], './keys/');
    assert.match((await send(`${base}admin/keys/`)).text, /✓ No problems .* History .* Coterie \d+\.\d+\.\d+/);
    assert.match((await send(`${base}admin/keys/keys`)).text, /No keys/);
    assert.equal((await send(`${base}admin/keys/other`)).status, 404);
  }
  assert.equal((await send(`${byOption}admin/keysx`)).status, 404);
  await store.close();
  assert.equal((await send(`${byOption}admin/keys/keys`)).status, 503);
});

test('a console handler requires the authorize option', async () => {
  await using store = await open(':memory:');
  for (const options of [undefined, {}, { authorize: undefined }, { authorize: true }, { allowedHosts: ['*'] }])
    assert.throws(() => createConsole(store, options as never), { code: 'invalidArgument', message: /"authorize"/ });
});

test('a handler shows and changes nothing unless authorize returns true', async (t) => {
  await using store = await open(':memory:');
  const { revision } = await store.put('card', '4242');
  const secret = new Error('secret');
  const denials = [
    [403, () => false],
    [403, async () => false],
    [403, () => undefined],
    [403, () => 'true'],
    [403, async () => ({ role: 'guest' })],
    [500, () => Promise.reject(secret)],
    [500, () => assert.fail(secret)],
  ];
  for (const [status, authorize] of denials) {
    const base = await listen(t, createConsole(store, { path: '/admin', allowWrites: true, authorize }));
    const replies = [
      await send(`${base}admin`),
      await send(`${base}admin/`),
      await send(`${base}admin/value?key=card`),
      await send(`${base}admin/action?do=delete&key=card&revision=${revision}`, { origin: base.slice(0, -1) }, 'POST'),
    ];
    for (const reply of replies) {
      assert.equal(reply.status, status);
      assert.match(reply.text, /"authorize"/);
      assert.doesNotMatch(reply.markup, /4242|secret/);
    }
  }
  assert.equal((await store.get('card'))?.valueText, '4242');
});

test('authorize decides each request below the path, and the other checks still apply', async (t) => {
  await using store = await open(':memory:');
  await store.put('card', '4242');
  const authorize = t.mock.fn(async (request) => request.headers.cookie === 'admin');
  const handler = createConsole(store, { path: '/admin', authorize });
  const base = await listen(t, (request, response) => handler(request, response, () => response.end('shop')));
  assert.equal((await send(`${base}shop`)).text, 'shop');
  assert.equal(authorize.mock.callCount(), 0);
  const url = `${base}admin/value?key=card`;
  assert.equal((await send(url, { cookie: 'admin' })).text, '4242');
  assert.equal((await send(url)).status, 403);
  assert.equal((await send(url, { cookie: 'admin', host: 'rebound.test' })).status, 403);
  assert.equal((await send(url, { cookie: 'admin', 'sec-fetch-site': 'cross-site' })).status, 403);
});

test('bad options and parameters get a clear error', async (t) => {
  const [store, base] = await openWithConsole(t);
  for (const console of [true, '8080', -1, {}, { port: 0, allowWrites: 'no' }])
    await assert.rejects(open(':memory:', { console } as never), { code: 'invalidArgument' });
  await assert.rejects(open(':memory:', { console: Number(new URL(base).port) }), { code: 'portInUse' });
  await assert.rejects(open(':memory:', { console: { port: 0, host: '0.0.0.0' } }), { code: 'insecure' });
  assert.throws(() => consoleForAll(Promise.resolve(store) as never), /awaited result/);
  assert.throws(() => consoleForAll(store, { path: 'admin' }), { code: 'invalidArgument' });
  for (const target of [
    'key',
    'key?key=a&revision=x',
    'key?key=a&revision=99',
    'lease?id=zz',
    'queue',
    'leases?after=-',
  ])
    assert.equal((await send(base + target)).status, 400, target);
});

test('huge and binary keys and values can be listed, opened and downloaded', async (t) => {
  const [store, base] = await openWithConsole(t);
  const value = Buffer.alloc(1e6, 0xff);
  const keys = Array.from({ length: 51 }, (_, at) => Buffer.concat([Buffer.alloc(20_000, 0xfe), Uint8Array.of(at)]));
  await store.commit({ success: keys.map((key) => op.put(key, '')) });
  await store.put(keys[50] ?? '', value);
  const last = await send(base + linkTo(await send(`${base}keys`), 'Next page'));
  const page = await send(base + linkTo(last, '\\xfe'));
  assert.match(page.text, /size 1\.0 MB version 2 .* kB more not shown/);
  assert.ok(page.bytes.length < 300_000);
  assert.ok((await send(base + linkTo(page, 'Download'))).bytes.equals(value));
});

test('history is paged, and ends at the compaction', async (t) => {
  const [store, base] = await openWithConsole(t);
  for (let version = 1; version <= 30; version += 1) await store.put('key', `v${version}`);
  await store.compact(9);
  const older = await send(base + linkTo(await send(`${base}key?key=key`), 'Older versions'));
  assert.match(older.text, /v10 .* v9 .* v8 2 B Older history has been compacted/);
  assert.equal((await send(`${base}key?key=key&revision=3`)).status, 410);
});

test('key history marks the revision ranges that it only sampled, and searches them on request', async (t) => {
  const [store, base] = await openWithConsole(t);
  for (let at = 0; at < 40; at += 1) await store.put('other', '');
  await store.put('key', 'first');
  await store.delete('key');
  await Promise.all(Array.from({ length: 1_777 }, () => store.put('other', '')));
  await store.put('key', 'second');
  await store.compact(20);
  const sampled = await send(`${base}key?key=key`);
  assert.match(sampled.text, /second .* Versions before revision \d+ may be missing/);
  const searched = await send(base + linkTo(sampled, 'Search for them'));
  assert.match(searched.text, /deleted 42 1 first 5 B Older history has been compacted/);
});

test('a request for the keys of a lease can be limited', async () => {
  await using store = (await open(':memory:')) as BackedStore;
  await using lease = await store.lease(600);
  await store.commit({ success: ['a', 'b', 'c'].map((key) => op.put(key, '', { lease })) });
  const { keys } = await store.queryLeases(LeaseTimeToLiveRequest.of({ id: lease.id, keys: true, keysLimit: 2 }));
  assert.equal(keys.length, 2);
});

test("on a member's console, every request runs with its user's permissions", async () => {
  await using served = await serveMember();
  const store = new BackedStore(new EmbeddedBackend(served.member));
  await store.put('mine/a', 'visible');
  await using lease = await store.lease(600);
  await store.put('other/a', 'secret', { lease });
  await failJob(store, 'mail', '1', 'visible', 'failed');
  await failJob(store, 'secret', '1', 'secret', 'failed');
  const read = (prefix: string) => ({ type: 'read', key: Buffer.from(prefix), end: prefixEnd(Buffer.from(prefix)) });
  const hash = await hashPassword('password', '');
  for (const request of [
    { action: 'addUser', user: 'root', hash },
    { action: 'grantRole', user: 'root', role: 'root' },
    { action: 'addUser', user: 'ada', hash },
    { action: 'addRole', role: 'narrow' },
    { action: 'grantPermission', role: 'narrow', permission: read('mine/') },
    { action: 'grantPermission', role: 'narrow', permission: read('queue/mail/') },
    { action: 'grantRole', user: 'ada', role: 'narrow' },
    { action: 'enable' },
  ])
    assert.notEqual((await served.member.call(AuthRequest.of(request as never))).type, 'refused');
  const base = `http://${served.address}/`;
  const as = (user: string) => ({ ...from(base), authorization: `Basic ${btoa(`${user}:password`)}` });
  assert.equal((await send(`${base}keys`)).status, 401);
  for (const target of ['keys', 'keys?contains=a', 'queues', 'queue?name=mail', 'locks']) {
    const { status, text } = await send(base + target, as('ada'));
    assert.equal(status, 200, target);
    assert.doesNotMatch(text, /secret|other/, target);
  }
  assert.match((await send(`${base}keys`, as('ada'))).text, /mine\/a visible/);
  const denied = ['keys?prefix=other', 'key?key=other/a', 'value?key=other/a', 'queue?name=secret', 'crons', 'leases'];
  for (const target of [...denied, `lease?id=${BigInt.asUintN(64, lease.id).toString(16)}`, 'locks?name=other']) {
    const { status, text } = await send(base + target, as('ada'));
    assert.equal(status, 403, target);
    assert.match(text, /Your roles do not allow/, target);
  }
  const retry = `${base}action?do=retry&name=mail&id=1`;
  assert.equal((await send(retry, as('ada'), 'POST')).status, 403);
  assert.equal((await store.queue('mail').counts()).failed, 1);
  assert.equal((await send(retry, as('root'), 'POST')).status, 303);
  assert.equal((await store.queue('mail').counts()).failed, 0);
});

test('by default a member shows no data to anonymous remote visitors, and none on its metrics port', async (t) => {
  await using served = await serveMember();
  const { member, monitor } = served;
  const checkHost = await hostCheckFor({}, '0.0.0.0', 'db.test:2379');
  const visit = async (
    mode: 'off' | 'read' | undefined,
    address: string,
    host: string,
    principal = UNAUTHENTICATED,
  ) => {
    const site = clientSite(member, checkHost, monitor, memberConsole(mode));
    const request = { method: 'GET', host, authorization: undefined, header: () => undefined, isSecure: false };
    return (await site({ ...request, url: new URL('http://member/keys'), origin: { address, principal } }))?.status;
  };
  assert.equal(await visit(undefined, '127.0.0.1', 'localhost'), 200);
  assert.equal(await visit(undefined, '192.0.2.1', 'db.test'), 403);
  assert.equal(await visit(undefined, '192.0.2.1', 'db.test', toPrincipal('certified')), 200);
  assert.equal(await visit('read', '192.0.2.1', 'db.test'), 200);
  assert.equal(await visit('read', '192.0.2.1', 'rebound.test'), 403);
  assert.equal(await visit('off', '127.0.0.1', 'localhost'), undefined);
  const metrics = await serveMetrics(member, { host: '127.0.0.1', port: 0 }, monitor);
  t.after(() => metrics.close());
  assert.equal((await send(`http://${metrics.address}/keys`)).status, 404);
});
