import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { serveEtcd, serveMetrics, servePlaceholder } from '../../etcd.ts';
import { FakeMember } from '../../member/fake-member.fixture.ts';

const at = { host: '127.0.0.1', port: 0 };
const member = new FakeMember();
const listener = await serveEtcd({ member, ...at });
after(() => listener.close());

async function get(path: string, { address } = listener): Promise<string> {
  const response = await fetch(`http://${address}${path}`);
  return `${response.status} ${await response.text()}`;
}

test("a healthy member responds to probes with etcd's texts", async () => {
  assert.equal(await get('/health'), '200 {"health":"true","reason":""}');
  assert.equal(await get('/readyz'), '200 ok\n');
  assert.equal(await get('/livez?verbose'), '200 [+]serializable_read ok\nok\n');
  assert.equal(await get('/readyz/non_learner?verbose'), '200 [+]non_learner ok\nok\n');
  assert.match(
    await get('/version'),
    /^200 {"etcdserver":"3\.7\.0","etcdcluster":"3\.7\.0","storage":"3\.6\.0","coterie":"\d/,
  );
  for (const path of ['/readyz/constructor', '/v2/keys', '//'])
    assert.equal(await get(path), '404 404 page not found\n');
  assert.equal((await fetch(`http://${listener.address}/health`, { method: 'POST' })).status, 405);
});

test('an instance is alive, and neither ready nor healthy, until it has opened', async () => {
  member.isOpening = true;
  assert.match(await get('/readyz?exclude=non_learner'), /^503 .*\[-\]open failed: the instance is still opening\n/s);
  assert.equal(await get('/health'), '503 {"health":"false","reason":"the instance is still opening"}');
  for (const path of ['/livez', '/health?serializable=true']) assert.match(await get(path), /^200/);
  member.isOpening = false;
  assert.doesNotMatch(await get('/readyz?verbose'), /open|503/);
});

test('a disk stall fails /health after ten seconds, and /readyz only once the member isolates itself', async (t) => {
  t.after(() => Object.assign(member, { standing: {}, waits: { diskMs: 0, commandMs: 0 } }));
  member.waits = { diskMs: 9_750, commandMs: 9_750 };
  assert.match(await get('/health'), /^200/);
  member.waits = { diskMs: 0, commandMs: 10_000 };
  assert.match(await get('/health'), /^503 .*STALL: fake has been executing one command for 10 s/);
  member.waits = { diskMs: 10_000, commandMs: 0 };
  member.standing = { stalledDisks: [{ member: 'fake', stalledMs: 10_000, isCutOff: false }] };
  assert.match(await get('/health'), /^503 .*STALL: the disk of fake has held up writes for 10 s"/);
  for (const path of ['/readyz', '/health?exclude=STALL']) assert.match(await get(path), /^200/);
  member.standing = { leader: null, stalledDisks: [{ member: 'fake', stalledMs: 10_000, isCutOff: true }] };
  assert.match(await get('/readyz'), /^503 .*\[-\]disk failed: the disk of fake .* has cut itself off/s);
  assert.match(await get('/health?exclude=STALL'), /^503 .*has cut itself off/);
  for (const path of ['/livez', '/health?serializable=true']) assert.match(await get(path), /^200/);
});

test('a joining member is not ready until its own membership lists it, even if its reads succeed', async (t) => {
  t.after(() => (member.standing = {}));
  member.standing = { members: [] };
  assert.match(await get('/readyz'), /^503 .*\[-\]non_learner failed/s);
});

test('a leaderless member is live but not ready, and a full member is ready but not healthy', async () => {
  member.standing = { leader: null };
  assert.equal(await get('/livez'), '200 ok\n');
  assert.match(await get('/readyz'), /^503 .*\[-\]linearizable_read failed: etcdserver: no leader\n/s);
  assert.equal(await get('/readyz?exclude=linearizable_read'), '200 ok\n');
  assert.equal(await get('/health'), '503 {"health":"false","reason":"RAFT NO LEADER"}');
  assert.match(await get('/health?serializable=true'), /^200/);
  member.standing = { isFull: true };
  assert.equal(await get('/health'), '503 {"health":"false","reason":"ALARM NOSPACE"}');
  assert.match(await get('/health?exclude=NOSPACE'), /^200/);
  assert.equal(await get('/readyz'), '200 ok\n');
  member.standing = {};
  member.instead = () => Promise.reject(new Error('stopped'));
  assert.match(await get('/livez'), /^503/);
  member.instead = null;
});

test('an unwritable shard fails /health, but not the liveness or readiness probes', async () => {
  const unwritable = (isFull) => ({ groups: 4, unwritableGroups: [{ group: 3, isFull, nodes: ['d', 'e'] }] });
  for (const [standing, reason] of [
    [{ ...unwritable(true), isFull: true }, 'ALARM NOSPACE: group 3 (d, e low on disk space)'],
    [{ ...unwritable(false), leaderlessGroups: 1 }, 'NO LEADER IN 1 OF 4 GROUPS: group 3 (d, e not responding)'],
    [{ isRestoring: true }, 'RESTORE NOT FINISHED'],
    [{ isRecovering: true }, 'RECOVERY NOT FINISHED'],
  ]) {
    member.standing = standing;
    assert.equal(await get('/health'), `503 {"health":"false","reason":"${reason}"}`);
    assert.match(await get('/health?exclude=NOSPACE'), standing.isFull ? /^200/ : /^503/);
    for (const path of ['/livez', '/readyz', '/health?serializable=true']) assert.match(await get(path), /^200/);
  }
  member.standing = {};
});

test('an instance that is still discovering its cluster is live but not ready', async (t) => {
  const nobody = await servePlaceholder(at);
  t.after(() => nobody.close());
  assert.equal(await get('/livez', nobody), '200 ok\n');
  assert.match(await get('/readyz', nobody), /^503/);
});

test('probes give the same responses over HTTP/2', async () => {
  const session = connectHttp2(`http://${listener.address}`);
  assert.equal(await text(session.request({ ':path': '/livez' })), 'ok\n');
  assert.equal(await text(session.request({ ':path': '/livez', ':method': 'HEAD' })), '');
  session.close();
});

test('the port for metrics answers probes, but serves no page, JSON gateway or gRPC method', async (t) => {
  const plain = await serveMetrics(member, at);
  t.after(() => plain.close());
  assert.equal(await get('/readyz', plain), '200 ok\n');
  assert.match(await get('/', plain), /^404/);
  assert.equal((await fetch(`http://${plain.address}/v3/kv/range`, { method: 'POST' })).status, 405);
  const session = connectHttp2(`http://${plain.address}`);
  const call = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Range',
    'content-type': 'application/grpc',
  });
  const [headers] = await once(call.end().resume(), 'response');
  session.close();
  assert.equal(headers['grpc-status'], '12');
});
