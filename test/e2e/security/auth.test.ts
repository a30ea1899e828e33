import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { EventEmitter, on } from 'node:events';
import { mkdtempDisposable, readdir, readFile } from 'node:fs/promises';
import { connect as dial } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it, mock } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { encode } from '../../../src/exports/kernel.ts';
import { NameTable, namingService } from '../../../src/exports/rpc.ts';
import { RpcClient } from '../../../src/rpc/client.ts';
import { Channel } from '../../../src/runtimes/host/net/channel.ts';
import { authService } from '../../../src/store/api/auth_pb.ts';
import { fromByteString as bytes } from '../../../src/store/api/byte-string.ts';
import type { ToClient, ToMember } from '../../../src/store/api/calls/native-messages.ts';
import { clusterService } from '../../../src/store/api/cluster_pb.ts';
import type { Method } from '../../../src/store/api/codec.ts';
import { AuthRequest, StoreRequest } from '../../../src/store/api/command_pb.ts';
import { electionService } from '../../../src/store/api/election_pb.ts';
import { kvService } from '../../../src/store/api/kv_pb.ts';
import { leaseService } from '../../../src/store/api/lease_pb.ts';
import { lockService } from '../../../src/store/api/lock_pb.ts';
import { maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { nativeService } from '../../../src/store/api/native_pb.ts';
import { put, range } from '../../../src/store/machine/requests.ts';
import { serveRequestReply } from '../../../src/store/server/request-reply.ts';
import { type Served, serveMember, serveMembers } from '../../../src/store/server/served.fixture.ts';
import { RULES } from '../../../src/store/server/services/auth/rules.ts';
import { keyValueService } from '../../../src/store/server/services/request-reply/key-value-service.ts';
import { MethodTable } from '../../../src/store/server/transport/call.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';

const password = 'correct:horse';
const ANN = { user: 'ann', password, timeoutMs: PATIENCE_MS };
const SET_UP = [
  'user add root',
  'user grant root root',
  'user add ann',
  'role add shop',
  'user grant ann shop',
  'role grant shop readwrite shop/ --prefix',
  'auth enable',
];
const DENIED = { details: 'etcdserver: permission denied' };
const SECRET = bytes('secret');
const NATIVE: { readonly [Type in ToMember[0]]: ToMember & { 0: Type } } = {
  logIn: ['logIn', 'made up'],
  open: ['open', 'nonce'],
  execute: ['execute', 2 ** 52, 1, 0, StoreRequest.encode(put(SECRET, SECRET))],
  read: ['read', 1, StoreRequest.encode(range(SECRET))],
  echo: ['echo', 0],
  cancel: ['cancel', 0, 1],
};

async function asRoot({ address }: { address: string }, ...lines: string[]): Promise<string> {
  const env = { COTERIE_ENDPOINTS: address, COTERIE_USER: `root:${password}` };
  let printed = '';
  for (const line of lines) {
    const { stdout, stderr } = await runRecorded(line.split(' '), { env, input: async () => `${password}\n` });
    assert.equal(stderr, '', line);
    printed += stdout;
  }
  return printed;
}

async function call<Q, S>(
  { address }: { address: string },
  token: string,
  method: Method<Q, S>,
  fields: NoInfer<Partial<Q>>,
): Promise<S> {
  using client = new TestClient(address);
  return await client.call(method, method.request.of(fields), { token, timeoutMs: 20_000 });
}

async function tokenOf(at: { address: string }, name = 'ann'): Promise<string> {
  return (await call(at, '', authService.authenticate, { name, password })).token;
}

/** Opens a raw native-protocol connection, for sending messages that the real client never would. */
function visit({ port }: Served) {
  const events = new EventEmitter();
  const heard = on(events, 'message', { close: ['close'] });
  const channel = new Channel<ToMember>(dial(port, '127.0.0.1'), {
    frameBytesMax: 2 ** 20,
    onMessages: (messages) => messages.map((message) => events.emit('message', message)),
    onClosed: () => events.emit('close'),
  });
  /**
   * Sends a message, and resolves with all messages received until one of type `until`, or until the connection closes.
   */
  const say = async (message: ToMember, until?: ToClient[0]): Promise<ToClient[]> => {
    channel.send(message);
    const all: ToClient[] = [];
    for (;;) {
      const { done, value } = await heard.next();
      if (!done) all.push(value[0]);
      if (done || value[0][0] === until) return all;
    }
  };
  return { say, [Symbol.dispose]: () => channel.close(null) };
}

describe('three members with authentication on', () => {
  let all: Served[];
  let a: Served;
  let paths: Set<string>;
  before(async () => {
    const register = mock.method(MethodTable.prototype, 'register');
    all = await serveMembers(['a', 'b', 'c']);
    paths = new Set(register.mock.calls.map(({ arguments: [path] }) => path));
    register.mock.restore();
    a = all[0] ?? assert.fail();
    await asRoot(a, 'put secret s', ...SET_UP, 'role grant shop read open');
  });
  after(() => Promise.all(all.map((one) => one[Symbol.asyncDispose]())));
  const datagramMethods = () => Object.keys({ ...keyValueService(a.member), ...namingService(new NameTable()) });

  it('every method of every listener has an auth rule, and few allow anonymous callers', () => {
    const methods = [...paths, ...datagramMethods(), ...Object.keys(NATIVE).map((type) => `native ${type}`)];
    assert.deepEqual([...RULES.keys()].sort(), methods.sort());
    assert.deepEqual(
      methods.filter((method) => RULES.get(method) === 'anybody').map((method) => method.replace(/.*\./, '')),
      ['Auth/AuthStatus', 'Auth/Authenticate', 'Health/Check', 'Health/Watch', 'KeyValue/Ping', 'native logIn'],
    );
    assert.deepEqual(
      methods.filter((method) => RULES.get(method) === 'perRequest'),
      ['/etcdserverpb.Watch/Watch'],
    );
  });

  it('gRPC refuses anonymous callers and forged tokens everywhere, and root-only methods to other users', async () => {
    using client = new TestClient(a.address);
    const token = await tokenOf(a);
    for (const path of [...paths].filter((one) => !['anybody', 'perRequest'].includes(RULES.get(one)))) {
      await assert.rejects(client.callRaw(path, bytes('')), { details: 'etcdserver: user name is empty' }, path);
      await assert.rejects(client.callRaw(path, bytes(''), { token: 'made up' }), { code: 16 }, path);
      if (RULES.get(path) !== 'user') await assert.rejects(client.callRaw(path, bytes(''), { token }), DENIED, path);
    }
  });

  it("every non-root method enforces the calling user's permissions", async () => {
    const token = await tokenOf(a);
    const denied = <Q, S>(method: Method<Q, S>, fields: NoInfer<Partial<Q>>) =>
      assert.rejects(call(a, token, method, fields), DENIED, method.path);
    const { id } = await call(a, token, leaseService.leaseGrant, { ttlSeconds: 600 });
    await a.member.call(put(SECRET, SECRET, { lease: id }));
    const leader = { name: SECRET, key: SECRET, createRevision: 2, lease: 0n };
    await denied(kvService.range, { key: SECRET, stale: true });
    await denied(kvService.rangeStream, { key: SECRET });
    await denied(kvService.put, { key: SECRET });
    await denied(leaseService.leaseKeepAlive, { id });
    await denied(leaseService.leaseTimeToLive, { id, keys: true });
    await denied(lockService.lock, { name: SECRET });
    await denied(lockService.unlock, { key: SECRET });
    await denied(electionService.campaign, { name: SECRET });
    await denied(electionService.proclaim, { leader });
    await denied(electionService.resign, { leader });
    await denied(electionService.leader, { name: SECRET });
    await denied(electionService.observe, { name: SECRET });
    await denied(maintenanceService.alarm, { action: 'activate', alarm: 'noSpace' });
    await denied(nativeService.tell, { operation: range(SECRET), outcome: encode([2, 0]) });
    await call(a, token, lockService.lock, { name: bytes('shop/lock') });
  });

  it('the status page needs a login, and the probes do not', async () => {
    const statusOf = async (path: string, user = '') =>
      (await fetch(`http://${a.address}${path}`, { headers: user ? { authorization: `Basic ${btoa(user)}` } : {} }))
        .status;
    const asked = [statusOf('/'), statusOf('/', 'ann:wrong'), statusOf('/', `ann:${password}`), statusOf('/livez')];
    assert.deepEqual(await Promise.all(asked), [401, 401, 200, 200]);
  });

  it('a restored store keeps the users but not their tokens, and trusts the process that opens it', async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-auth-'));
    const [token, file, data] = [await tokenOf(a), join(directory.path, 'backup'), join(directory.path, 'data')];
    await asRoot(a, `backup ${file}`, `restore ${file} --data ${data}`);
    {
      await using store = await open(data);
      assert.notEqual(await store.get('secret'), null);
    }
    await using restored = await serveMember({ directory: data });
    await assert.rejects(call(restored, await tokenOf(restored), kvService.range, { key: SECRET }), DENIED);
    await assert.rejects(call(restored, token, kvService.range, { key: SECRET }), { code: 16 });
  });

  it('an instance that tries to join without credentials gets a noUser error', async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-auth-'));
    const cluster = { a: a.address, d: `127.0.0.1:${await freePorts(1)}` };
    await assert.rejects(open(directory.path, { name: 'd', cluster }), { code: 'noUser', message: /role root/ });
  });

  it('with authentication on, the request-reply listener refuses everything but a ping', async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-auth-'));
    await using server = await serveRequestReply({
      member: a.member,
      host: '127.0.0.1',
      port: 0,
      directory: directory.path,
    });
    await using client = await RpcClient.open({ server: server.endpoint('udp') });
    for (const method of datagramMethods().filter((one) => !one.endsWith('Ping'))) {
      await assert.rejects(client.call(method, bytes('')), /authentication is enabled/);
    }
  });

  it('the native protocol gives an unauthenticated caller no cluster view, session or response', async () => {
    for (const message of Object.values(NATIVE)) {
      using stranger = visit(a);
      const heard = (await stranger.say(message)).filter(([type]) => type !== 'who');
      assert.deepEqual(heard, message[0] === 'logIn' ? [['verdict', 'invalidToken']] : []);
    }
    await using nobody = connect(a.address);
    await assert.rejects(nobody.put('shop/k', 'v'), { code: 'noUser' });
    await assert.rejects(nobody.get('shop/k'), { code: 'noUser' });
    await assert.rejects(nobody.watch('shop/k', { revision: 1 })[Symbol.asyncIterator]().next(), { code: 'noUser' });
    await using guesser = connect(a.address, { ...ANN, password: 'wrong' });
    await assert.rejects(guesser.put('shop/k', 'v'), { code: 'wrongPassword' });
  });

  it('reusing an executed sequence number for a different request leaks no data', async () => {
    using ann = visit(a);
    await ann.say(['logIn', await tokenOf(a)], 'view');
    const opened = (await ann.say(NATIVE.open, 'other')).at(-1);
    assert(opened?.[0] === 'other');
    const execute = (request: StoreRequest) =>
      ann.say(['execute', opened[1].session, 1, 0, StoreRequest.encode(request)], 'reply');
    await execute(put(bytes('shop/k'), SECRET));
    assert.equal(typeof (await execute(range(SECRET))).at(-1)?.[3], 'number');
  });

  it('a token works at every member, and role changes take effect at the next request', async () => {
    const token = await tokenOf(a);
    for (const at of all) {
      await asRoot(a, 'user grant ann root');
      await call(at, token, authService.userList, {});
      await call(at, token, kvService.range, { key: SECRET });
      await asRoot(a, 'user revoke ann root');
      await assert.rejects(call(at, token, authService.userList, {}), DENIED);
      await assert.rejects(call(at, token, kvService.range, { key: SECRET }), DENIED);
    }
    await asRoot(a, 'user passwd ann');
    for (const at of all) await assert.rejects(call(at, token, kvService.range, { key: bytes('open') }), { code: 16 });
  });

  it('a watch is authorized for its whole range, and ends when the permission is revoked', async () => {
    await using store = connect(a.address, ANN);
    await assert.rejects(store.watch({ from: 'open' })[Symbol.asyncIterator]().next(), { code: 'permissionDenied' });
    const changes = store.watch('open', { revision: 1 })[Symbol.asyncIterator]();
    await asRoot(a, 'put open 1');
    assert.equal((await changes.next()).value?.keyText, 'open');
    assert.equal(await asRoot(a, 'role get shop'), 'read open\nreadwrite shop/ --prefix\n');
    await asRoot(a, 'role revoke shop open');
    await assert.rejects(changes.next(), { code: 'permissionDenied' });
  });

  it('a write whose response was lost has an unknown outcome if its user can no longer log in', async (t) => {
    await asRoot(a, 'user add bob', 'user grant bob shop');
    await using store = connect(a.address, { user: 'bob', password, timeoutMs: 60_000 });
    const { revision } = await store.put('shop/bob', '1');
    const { send } = Channel.prototype;
    t.mock.method(Channel.prototype, 'send', function (this: Channel<ToClient>, message: ToClient) {
      if (message[0] !== 'reply') send.call(this, message);
    });
    const unknown = assert.rejects(store.put('shop/bob', '2'), { code: 'unknownOutcome' });
    await eventually(() => a.member.status().revision > revision);
    await asRoot(a, 'user delete bob');
    await unknown;
    await assert.rejects(store.put('shop/bob', '3'), { code: 'wrongPassword' });
  });

  it('a user can still ask a member for its status when there is no quorum', async () => {
    await Promise.all(all.splice(1).map((one) => one[Symbol.asyncDispose]()));
    await eventually(async () => !(await a.member.catchUp(100)));
    await using store = connect(a.address, ANN);
    assert.equal((await store.status()).name, 'a');
  });
});

it('a member that does not yet know that authentication is on refuses membership changes and snapshots', async (t) => {
  await using served = await serveMember();
  const { member } = served;
  await asRoot(served, 'user add root --no-password', 'user grant root root');
  const pin = member.pin.bind(member);
  t.mock.method(member, 'catchUp', async () => false);
  t.mock.method(member, 'pin', () => member.call(AuthRequest.of({ action: 'enable' })).then(() => pin()));
  await assert.rejects(
    call(served, '', clusterService.memberAdd, { peerUrls: ['http://127.0.0.1:1'] }),
    /etcdserver: no leader$/,
  );
  await assert.rejects(call(served, '', maintenanceService.snapshot, {}), /user name is empty/);
});

/**
 * Checks that a client keeps working through token expiry and auth changes. The server's tokens last a second. Each
 * write makes exactly one revision, which shows that no write is executed twice.
 */
async function goOnThroughAllChanges(at: { address: string }): Promise<void> {
  await using store = connect(at.address, ANN);
  let { revision } = await store.put('shop/k', 'v');
  const changes = store.watch('shop/k', { revision: revision + 1 })[Symbol.asyncIterator]();
  const expire = async (): Promise<void> => {
    const token = await tokenOf(at);
    do
      await setTimeout(2_100); // etcd extends a token on each use, so wait out its whole TTL
    while (await call(at, token, kvService.range, { key: bytes('shop/k') }).catch(({ code }) => code !== 16));
    await setTimeout(50);
  };
  for (const lines of [SET_UP, null, ['user passwd ann'], ['auth disable'], ['auth enable']]) {
    await (lines === null ? expire() : asRoot(at, ...lines));
    for await (const _ of store.watch('shop/k', { revision })) break;
    await Promise.all([store.put('shop/a', 'v'), store.put('shop/b', 'v'), store.get('shop/a')]);
    revision += 3;
    await store.put('shop/k', 'v');
    assert.equal((await changes.next()).value?.revision, revision);
  }
  await assert.rejects(store.get('secret'), { code: 'permissionDenied' });
}

describe('a client renews its tokens by itself', { concurrency: true }, () => {
  it('a client renews its tokens at a member, whose files and recording contain no password or token', async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-auth-'));
    const recording = { directory: join(directory.path, 'recording'), bytesMax: 2 ** 26 };
    const served = await serveMember({ directory: join(directory.path, 'data'), recording, tokenTtlMs: 1_000 });
    const token = await goOnThroughAllChanges(served)
      .then(() => tokenOf(served))
      .finally(served[Symbol.asyncDispose]);
    const files = (await readdir(directory.path, { recursive: true, withFileTypes: true })).filter((one) =>
      one.isFile(),
    );
    const held = await Promise.all(files.map(({ parentPath, name }) => readFile(join(parentPath, name))));
    const isHeld = (text: string) => held.some((content) => content.includes(text));
    assert.deepEqual(['scrypt', password, token].map(isHeld), [true, false, false]);
  });

  it('a client renews its tokens at a real etcd', { skip: isEtcdMissing }, async (t) => {
    const etcd = await Etcd.start(undefined, '--auth-token-ttl=1', '--bcrypt-cost=4');
    t.after(() => etcd.stop());
    await goOnThroughAllChanges(etcd);
  });
});

const SCRIPT = `auth enable; user add root:r; user grant-role root root; user add ann:a; user add ann --no-password
  role add r; role add r; user grant-role ann x; user grant-role x r; user revoke-role ann r; user grant-role ann r
  role grant-permission r read b --prefix; role grant-permission r read a; role grant-permission r write a
  role revoke-permission r b; role add root; auth enable; auth enable; get a; get a --user=ann:x; put a 1 ANN; get a ANN
  get b --prefix ANN; user get ann ANN; user get root ANN; role get r ANN; role get root ANN; user list ANN; user list ROOT
  user delete root ROOT; user revoke-role root root ROOT; role delete root ROOT; role delete r ROOT; user get ann ROOT
  role list ROOT; auth disable ROOT; get a`;

it("etcdctl's user and role commands print the same as with a real etcd", { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start(undefined, '--bcrypt-cost=4');
  t.after(() => etcd.stop());
  await using ours = await serveMember();
  for (const line of SCRIPT.split(/[;\n] */)) {
    const words = line.replace('ANN', '--user=ann:a').replace('ROOT', '--user=root:r').split(' ');
    const etcdctl = ({ address }: { address: string }) =>
      new Promise((resolve) => {
        execFile('etcdctl', ['--endpoints', address, ...words], (_, out, errors) =>
          resolve(`${line}: ${out}${errors.replace(/^\{.*\n/gm, '')}`),
        );
      });
    assert.equal(await etcdctl(ours), await etcdctl(etcd));
  }
});
