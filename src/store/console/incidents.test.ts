import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { connect, open, type Store } from '../../exports/coterie.ts';
import { printableLines } from '../../kernel/text/printable.ts';
import { AuthRequest } from '../api/command_pb.ts';
import { prefixEnd } from '../client/kv/bytes.ts';
import { EmbeddedBackend } from '../embedded/member/embedded.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { UNAUTHENTICATED } from '../machine/auth/principal.ts';
import { hostCheckFor } from '../server/security.ts';
import { serveMember } from '../server/served.fixture.ts';
import { hashPassword } from '../server/services/auth/passwords.ts';
import { clientSite } from '../server/services/http/site.ts';
import { actionOf, consoleForAll, failJob, linkTo, listen, send, shows, toForm } from './console.fixture.ts';
import { renderDiff } from './diff.ts';
import { fromEditable, toEditable } from './editable.ts';
import { valueIn } from './form.ts';
import { memberConsole } from './member.ts';

const mount = (t: TestContext, store: Store): Promise<string> => listen(t, consoleForAll(store, { allowWrites: true }));

test('the home page links to queue and cron problems only for users who may see data', async (t) => {
  await using served = await serveMember();
  const { member, monitor } = served;
  const store = new BackedStore(new EmbeddedBackend(member));
  await failJob(store, 'secret-mail', '1', 'value', 'failed');
  await store.queue('secret-backlog').add('value');
  const fail = () => Promise.reject(new Error('disk full'));
  await using _failing = await store.cron('secret-backup', '0 0 0 1 1 * 2199', fail, { onError: () => {} });
  await store.triggerCron('secret-backup');
  await (await store.cron('secret-report', '* * * * * *', async () => {})).close();
  const all =
    /✕ .* secret-backlog has 1 unfinished job and no worker .* secret-mail has 1 failed job .* secret-backup failed .* disk full .* secret-report missed/;
  for (const base of [`http://${served.address}/`, await mount(t, store)])
    assert.equal(linkTo(await shows(base, all), 'Queue secret-mail'), 'queue?name=secret-mail&state=failed');

  const checkHost = await hostCheckFor({}, '0.0.0.0', 'db.test:2379');
  for (const [mode, address, host] of [
    [undefined, '192.0.2.1', 'db.test'],
    ['off', '127.0.0.1', 'localhost'],
    ['read', '127.0.0.1', 'rebound.test'],
  ] as const) {
    const request = { method: 'GET', host, authorization: undefined, header: () => undefined, isSecure: false };
    const site = clientSite(member, checkHost, monitor, memberConsole(mode));
    const page = await site({
      ...request,
      url: new URL('http://member/'),
      origin: { address, principal: UNAUTHENTICATED },
    });
    assert.match(String(page?.body), /Queues and crons were not checked/);
    assert.doesNotMatch(String(page?.body), /secret/);
  }
});

test('a mounted console reports a loss of the leader that happened while it checked the queues', async (t) => {
  await using store = await open(':memory:');
  t.mock.getter(store, 'isStandalone', () => false);
  let status = await store.status();
  t.mock.method(store, 'status', async () => status);
  t.mock.method(store, 'range', () => {
    status = { ...status, leader: null };
    throw new Error('no quorum');
  });
  const base = await mount(t, store);
  assert.match((await send(base)).text, /✕ The store is not serving/);
  status = { ...status, members: [] };
  assert.match((await send(base)).text, /✕ No leader is known to a It has not joined its cluster yet/);
});

test('a user is told what their roles hide, and is offered only permitted actions', async (t) => {
  await using served = await serveMember();
  const store = new BackedStore(new EmbeddedBackend(served.member));
  await using lease = await store.lease(600);
  await store.put('read/a', 'value', { lease });
  await store.put('write/a', 'value');
  await using _lock = await store.lock('secret', { ttlSeconds: 600 });
  await failJob(store, 'secret', '1', 'value', 'failed');
  const grant = (type: string, prefix: string) => ({
    action: 'grantPermission',
    role: 'narrow',
    permission: { type, key: Buffer.from(prefix), end: prefixEnd(Buffer.from(prefix)) },
  });
  const hash = await hashPassword('password', '');
  for (const request of [
    { action: 'addUser', user: 'root', hash },
    { action: 'grantRole', user: 'root', role: 'root' },
    { action: 'addUser', user: 'ada', hash },
    { action: 'addRole', role: 'narrow' },
    grant('read', 'read/'),
    grant('read', 'cron/mine/'),
    grant('readWrite', 'write/'),
    { action: 'grantRole', user: 'ada', role: 'narrow' },
    { action: 'enable' },
  ])
    assert.notEqual((await served.member.call(AuthRequest.of(request as never))).type, 'refused');
  await using ada = connect(served.address, { user: 'ada', password: 'password', discover: false });
  const login = { authorization: `Basic ${btoa('ada:password')}` };
  const id = BigInt.asUintN(64, lease.id).toString(16);
  for (const base of [`http://${served.address}/`, await mount(t, ada)]) {
    assert.doesNotMatch((await shows(base, /queues were not checked: your roles/, login)).text, /secret/);
    await shows(
      `${base}locks`,
      /Others may be held.* No lock was found among the keys that your roles may read/,
      login,
    );
    await shows(`${base}crons`, /No crons that your roles may read/, login);
    await shows(`${base}key?key=write/a`, /Edit the value/, login);
    await shows(`${base}key?key=read/a`, /Download the value History/, login);
    await shows(`${base}lease?id=${id}`, /read\/a $/, login);
    await shows(`${base}revoke?id=${id}`, /Your roles do not allow/, login);
    const headers = { ...login, origin: new URL(base).origin, 'content-type': 'text/plain' };
    const denied = await send(`${base}action?do=save&key=read/a&revision=2&style=lf`, headers, 'POST', toForm('mine'));
    assert.match(denied.text, /Not saved: your roles .* mine /);
  }
  await using _term = await ada.elect('write', { value: 'a role for only the prefix is enough' });
});

test('a value that is saved unchanged keeps its bytes', async () => {
  const pieces = fc.oneof(
    fc.uint8Array({ maxLength: 2 }),
    fc
      .constantFrom('a', '\n', '\r\n', '\r', '\t', '\\n', '\\', '\ufeff', '\u202e', '👩‍💻')
      .map((text) => Buffer.from(text)),
  );
  await fc.assert(
    fc.property(fc.array(pieces, { maxLength: 5 }), (parts) => {
      const value = Buffer.concat(parts);
      const { text, style } = toEditable(value) ?? assert.fail();
      const posted = valueIn({ type: 'text/plain', body: Buffer.from(toForm(printableLines(text))) });
      assert.deepEqual(fromEditable(posted, style), value);
    }),
    { numRuns: 500 },
  );
});

test('a large value is edited whole or not at all', async (t) => {
  let own = '';
  await using store = await open(':memory:', {
    console: { port: 0, allowWrites: true, onListening: (url) => (own = url) },
  });
  await store.put('huge', 'x'.repeat(300_000));
  for (const base of [own, await mount(t, store)]) {
    assert.equal(actionOf(await send(`${base}edit?key=huge`)), undefined);
    await store.put('large', 'x'.repeat(100_000));
    const form = await send(`${base}edit?key=large`);
    assert.ok(form.markup.includes(`\n${'x'.repeat(100_000)}</textarea>`));
    const headers = { origin: new URL(base).origin, 'content-type': 'text/plain' };
    const post = async (body: string) => (await send(base + actionOf(form), headers, 'POST', body)).status;
    assert.deepEqual([await post(toForm('y'.repeat(1_100_000))), await post('')], [400, 400]);
    assert.equal(await post(toForm('y'.repeat(200_000))), 303);
    assert.equal((await store.get('large'))?.valueText, 'y'.repeat(200_000));
  }
});

test('a diff shows the changed lines, and stays short for any values', () => {
  const changes = (before: string, after: string): string[] =>
    [...renderDiff(Buffer.from(before), Buffer.from(after)).markup.matchAll(/<(del|ins)>(.*?)<\/\1>/g)].map(
      ([, tag, line = '']) => `${tag} ${line.replace(/<[^>]*>/g, '')}`,
    );
  assert.deepEqual(changes('a\nb\nc\nd', 'b\nc\nx\nd\ne'), ['del a', 'ins x', 'ins e']);
  assert.match(changes(`${'a'.repeat(1e6)}old`, `${'a'.repeat(1e6)}new`).join(), /^del …a{40}old,ins …a{40}new$/);
  assert.deepEqual(changes('a\nb\nc\nd\ne', 'x\nb\nd\ny\nz'), ['del a', 'ins x', 'del c', 'del e', 'ins y', 'ins z']);
  assert.equal(changes('a\nb\n'.repeat(15_000), 'b\nb\na\n'.repeat(10_000)).length, 40);
  assert.equal(changes('a\n'.repeat(30_000), 'b\n'.repeat(30_000)).length, 40);
});
