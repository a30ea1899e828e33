/** Sends the same JSON requests to Coterie and to a real etcd, and compares the responses. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { type Served, serveMembers } from '../../../src/store/server/served.fixture.ts';
import { base64, OpenPost, post } from '../../../src/store/server/transport/gateway/client.fixture.ts';
import { ROUTES } from '../../../src/store/server/transport/gateway/etcd_pb.ts';
import { freePorts } from '../../support/ports.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';

const [a, b, c, z, one, two] = ['a', 'b', 'c', 'z', '1', '2'].map(base64);
/** Fields whose values depend on the server. Only their JSON types are compared. */
const VARYING = [
  ...['cluster_id', 'member_id', 'raft_term', 'token', 'hash'],
  ...['dbSize', 'dbSizeInUse', 'leader', 'raftIndex', 'raftTerm', 'raftAppliedIndex'],
];
/** Debian's etcd is 3.4. It lacks these routes. */
const NEWER_ROUTES = ['auth/status', 'maintenance/hashkv', 'maintenance/downgrade'];

function masked(value, varying) {
  const mask = (key, inner) => (varying.includes(key) && typeof inner !== 'object' ? typeof inner : inner);
  return JSON.parse(JSON.stringify(value, mask));
}

describe("the JSON gateway answers as etcd's does", { skip: isEtcdMissing }, () => {
  let etcd: Etcd;
  let served: Served;
  let addresses: string[];
  let tokens = [];
  const compared = new Set();

  before(async () => {
    [etcd, [served]] = await Promise.all([Etcd.start(undefined, '--bcrypt-cost', '4'), serveMembers(['a'])]);
    addresses = [served.address, etcd.address];
  });
  after(() => Promise.all([etcd?.stop(), served?.[Symbol.asyncDispose]()]));

  /** Posts to both servers. `body` may be a function of the server's index. */
  function both(route, body) {
    compared.add(route);
    return Promise.all(
      addresses.map((address, index) => {
        const headers = tokens[index] ? { authorization: tokens[index] } : {};
        return post(address, `/v3/${route}`, typeof body === 'function' ? body(index) : body, headers);
      }),
    );
  }

  function assertSame([ours, theirs], what, varying = []) {
    const fields = [...VARYING, ...varying];
    assert.deepEqual(masked(ours, fields), masked(theirs, fields), what);
  }

  async function same(route, body = {}, varying = []) {
    const responses = await both(route, body);
    const comparable = responses.map(({ status, lines }) => ({
      status: status === 412 ? 400 : status, // FAILED_PRECONDITION was 412 in etcd 3.4
      lines,
    }));
    for (const { body } of responses) body?.members?.sort((x, y) => Number('name' in x) - Number('name' in y));
    assertSame(comparable, `${route} ${JSON.stringify(body)}`, varying);
    return responses.map((response) => response.body);
  }

  /** Opens a stream on both servers, and returns a function that compares their next lines. */
  function streams(t, route, body) {
    compared.add(route);
    const calls = addresses.map((address) => new OpenPost(address, `/v3/${route}`));
    for (const call of calls) call.body.end(body);
    t.after(() => calls.map((call) => call[Symbol.dispose]()));
    return async () => assertSame(await Promise.all(calls.map((call) => call.next())), route);
  }

  it('the KV routes respond as in etcd', async () => {
    await same('kv/range', { key: a });
    await same('kv/put', { key: a, value: one });
    await same('kv/put', { key: a, value: two, prev_kv: true });
    await same('kv/put', { key: b, prevKv: true, unknown: [{ nested: '}' }], lease: null });
    await same('kv/put', { key: '+/+/', value: '/w==' });
    await same('kv/range', { key: 'AA==', range_end: 'AA==' });
    await same('kv/range', { key: a, rangeEnd: z, limit: 1, sort_order: 'DESCEND', sort_target: 3 });
    await same('kv/range', { key: a, revision: '2', keys_only: true });
    await same('kv/range', { key: a, range_end: z, count_only: true, serializable: true });
    await same('kv/txn', {
      compare: [
        { key: a, target: 'VALUE', result: 'NOT_EQUAL', value: one },
        { key: c, target: 'CREATE', createRevision: 0 },
      ],
      success: [
        { request_put: { key: c, value: one } },
        { requestRange: { key: a } },
        { request_delete_range: { key: b, prev_kv: true } },
      ],
    });
    await same('kv/txn', { compare: [{ key: a, version: 9 }], failure: [{ request_range: { key: z } }] });
    await same('kv/txn', {
      success: [{ request_txn: { success: [{ request_txn: {} }, { request_range: { key: a } }] } }],
    });
    await same('kv/txn', '');
    await same('kv/txn', 'null');
    await same('kv/deleterange', { key: c, range_end: z, prev_kv: true });
    await same('kv/deleterange', { key: z });
    await same('kv/compaction', { revision: 3, physical: true });
    await same('kv/range', `{"key":"${a}"} whatever follows`);
  });

  it("error responses match etcd's", async () => {
    await same('kv/put', {});
    await same('kv/range', '');
    await same('kv/range', { key: a, revision: 2 });
    await same('kv/range', { key: a, revision: 99 });
    await same('kv/put', { key: a, lease: 5 });
    await same('kv/put', { key: z, ignore_value: true });
    await same('kv/put', { key: a, value: base64('x'.repeat(1_600_000)) });
    await same('kv/txn', { success: [{}] });
    await same('kv/txn', { success: [{ request_put: { key: a } }, { request_put: { key: a } }] });
    const texts = ['error', 'message'];
    for (const body of ['{', '[]', 'key=a', '{"key":"!"}', '{"key":1}', '{"limit":1.5}', '{"limit":"x"}'])
      await same('kv/range', body, texts);
    await same('kv/range', { key: a, sort_order: 'UP' }, texts);
    await same('kv/range', { key: a, revision: '9223372036854775808' }, texts);
    await same('kv/put', { key: a, value: base64('x'.repeat(2_200_000)) });
  });

  it("a large range response has its fields in the same order as etcd's", async () => {
    const range = { key: base64('large/'), range_end: base64('large0') };
    const value = base64('x'.repeat(600_000));
    for (const name of 'abcd') await same('kv/put', { key: base64(`large/${name}`), value });
    const [ours, theirs] = await same('kv/range', { ...range, limit: 3 });
    assert.deepEqual(Object.keys(ours), Object.keys(theirs));
    await same('kv/deleterange', range);
  });

  it('the Watch route responds as in etcd', async (t) => {
    const next = streams(t, 'watch', JSON.stringify({ create_request: { key: a, range_end: z, prev_kv: true } }));
    await next();
    await same('kv/put', { key: a, value: one });
    await next();
    await same('kv/deleterange', { key: a });
    await next();

    const several = streams(
      t,
      'watch',
      `{"create_request":{"key":"${a}","watch_id":9007199254740993,"filters":["NOPUT"]}}\n{"cancel_request":{"watch_id":"9007199254740993"}}`,
    );
    await several();
    await several();
    const compacted = streams(t, 'watch', JSON.stringify({ create_request: { key: a, start_revision: 1 } }));
    await compacted();
    await compacted();
  });

  it('the Lease routes respond as in etcd', async () => {
    const ID = '9007199254740993';
    await same('lease/grant', `{"TTL":600,"ID":${ID}}`);
    await same('lease/grant', { TTL: '600' }, ['ID']).then((granted) => same('lease/revoke', (at) => granted[at]));
    await same('kv/put', { key: a, lease: ID });
    await same('kv/range', { key: a });
    await same('lease/keepalive', `{"ID":"${ID}"}{"ID":7} {"ID":${ID}}`);
    for (const prefix of ['lease', 'kv/lease']) {
      await same(`${prefix}/timetolive`, { ID, keys: true }, ['TTL']);
      await same(`${prefix}/timetolive`, { ID: 7 });
      await same(`${prefix}/leases`);
    }
    await same('kv/lease/revoke', { ID });
    await same('lease/revoke', { ID });
  });

  it('the Lock and Election routes respond as in etcd', async (t) => {
    await same('lease/grant', { TTL: 600, ID: 1 });
    const [{ key }] = await same('lock/lock', { name: a, lease: 1 });
    await same('lock/unlock', { key });
    await same('election/leader', { name: b });
    const [{ leader }] = await same('election/campaign', { name: b, lease: 1, value: one });
    const next = streams(t, 'election/observe', JSON.stringify({ name: b }));
    await next();
    await same('election/proclaim', { leader, value: two });
    await next();
    await same('election/leader', { name: b });
    await same('election/proclaim', { value: two });
    await same('election/resign', { leader });
  });

  it('the Maintenance routes respond as in etcd', async () => {
    const [ours, theirs] = (await both('maintenance/status', {})).map(({ body }) => body);
    const { storageVersion, dbSizeQuota: _quota, downgradeInfo: _downgrade, ...older } = ours;
    assert.equal(storageVersion, '3.6.0');
    assertSame([older, theirs], 'status', ['version']);
    await same('maintenance/transfer-leadership', (at) => ({ targetID: [ours, theirs][at].leader }));
    for (const action of ['ACTIVATE', 'GET', 'DEACTIVATE', 'GET']) {
      const responses = await both('maintenance/alarm', { action, memberID: 1, alarm: 'NOSPACE' });
      assertSame(
        responses.map(({ status, body }) => [status, body.alarms ?? []]),
        action,
      ); // etcd 3.4 has no header here
    }
    await same('maintenance/defragment');
    await same('maintenance/hash');
    for (const { status, lines } of await both('maintenance/snapshot', {})) {
      assert.equal(status, 200);
      assert.equal(lines.at(-1).result.remaining_bytes, undefined);
      assert.ok(lines.every(({ result }) => result.blob.length > 0 && !('header' in result)));
    }
  });

  it('the Cluster routes respond as in etcd', async () => {
    const [first, second] = (await freePorts(2)).map((port) => [`http://127.0.0.1:${port}`]);
    const varying = ['ID', 'name', '0']; // '0' is the first URL of a list
    await same('cluster/member/list', {}, varying);
    const added = await same('cluster/member/add', { peerURLs: first, isLearner: true }, varying);
    const id = (at) => ({ ID: added[at].member.ID });
    for (const { body } of await both('cluster/member/update', (at) => ({ ...id(at), peerURLs: second })))
      assert.deepEqual(body.members.find((member) => !member.name).peerURLs, second); // etcd 3.4 loses `isLearner` here
    await same('cluster/member/promote', { ID: 1 });
    await same('cluster/member/remove', id, varying);
    await same('cluster/member/remove', { ID: '18446744073709551615' });
  });

  it('the Auth routes respond as in etcd', async () => {
    const logIn = async (name, password) => {
      tokens = [];
      tokens = (await same('auth/authenticate', { name, password })).map(({ token }) => token);
    };
    await same('auth/user/add', { name: 'root', password: 'secret' });
    await same('auth/user/add', { name: 'zoë', password: 'first', options: { no_password: false } });
    await same('auth/user/changepw', { name: 'zoë', password: 'second' });
    for (const [user, role] of [
      ['root', 'root'],
      ['zoë', 'app'],
    ]) {
      await same('auth/role/add', { name: role });
      await same('auth/user/grant', { user, role });
    }
    await same('auth/role/grant', { name: 'app', perm: { permType: 'READWRITE', key: a, range_end: b } });
    await same('auth/role/grant', { name: 'app', perm: { key: c } });
    await same('auth/role/get', { role: 'app' });
    await same('auth/user/get', { name: 'zoë' });
    await same('auth/user/list');
    await same('auth/role/list');
    await same('auth/enable');
    await same('kv/range', { key: a });
    await same('auth/authenticate', { name: 'zoë', password: 'first' });
    tokens = ['wrong.1', 'wrong.1'];
    await same('kv/range', { key: a });
    await logIn('zoë', 'second');
    await same('kv/put', { key: a });
    await same('kv/put', { key: c });
    await same('auth/user/list');
    await logIn('root', 'secret');
    await same('auth/role/revoke', { role: 'app', key: a, range_end: b });
    await same('auth/user/revoke', { name: 'zoë', role: 'app' });
    await same('auth/role/delete', { role: 'app' });
    await same('auth/user/delete', { name: 'zoë' });
    await same('auth/user/delete', { name: 'zoë' });
    await same('auth/disable');
  });

  it('the routes that etcd 3.4 lacks answer as in etcd 3.6', async () => {
    const [auth, hash, downgrade] = await Promise.all(
      NEWER_ROUTES.map((route) => post(served.address, `/v3/${route}`)),
    );
    assert.deepEqual(Object.keys(auth.body), ['header', 'authRevision']);
    assert.deepEqual([typeof hash.body.hash, hash.body.compact_revision], ['number', '3']);
    assert.equal(hash.body.hash_revision, hash.body.header.revision);
    assert.notEqual(downgrade.body.message, 'Not Found');
  });

  it('the tests above have compared every remaining gateway route with etcd', () => {
    const missed = ROUTES.map(([route]) => route).filter((route) => !compared.has(route));
    assert.deepEqual(missed.sort(), NEWER_ROUTES.toSorted());
  });
});
