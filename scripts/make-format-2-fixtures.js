/**
 * Makes src/store/migrations/format-2/directories.fixture.tgz: data directories written by release 0.1, each with what that release
 * itself reads from it. The argument is a checkout of commit d0d8ec7 with its dependencies installed:
 *
 *     node scripts/make-format-2-fixtures.js PATH
 *
 * A directory is copied while its member runs and is idle, which leaves what SIGKILL would.
 */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

if (process.argv.length !== 3) throw new Error('expected one argument: the path of a checkout of d0d8ec7');
const load = (file) => import(pathToFileURL(resolve(process.argv[2], 'src', file)).href);
const { startMember } = await load('member/index.ts');
const { Host } = await load('host/index.ts');
const { DEFAULT_LIMITS } = await load('protocols/index.ts');
const { encodeRequest } = await load('store/codec.ts');
const { serveRequestReply } = await load('server/request-reply.ts');
const { put, range, remove, txn, increment, compact, EVERYTHING } = await load('store/requests.ts');

const ARCHIVE = resolve(import.meta.dirname, '../src/store/migrations/format-2/directories.fixture.tgz');
const NEVER_MS = 3_600_000;
const work = mkdtempSync(join(tmpdir(), 'format-2-work-'));
const output = mkdtempSync(join(tmpdir(), 'format-2-output-'));
const expected = {};
const bytes = (text) => new Uint8Array(Buffer.from(text, 'latin1'));

// Release 0.1 has no command that changes the membership or repeats a request, so these go to the replica directly.
const hosts = new Map();
const openHost = Host.open;
Host.open = async (options) => {
  const host = await openHost(options);
  hosts.set(options.node, host);
  return host;
};

async function start(directory, { name = 'a', cluster = null, flushMs = NEVER_MS } = {}) {
  DEFAULT_LIMITS.flushMs = flushMs;
  return startMember({ name, directory: join(work, directory), cluster });
}

/** Reads every key at every revision that is not compacted. */
async function dump(member) {
  const all = (revision) => member.call(range(EVERYTHING.key, { end: EVERYTHING.end, revision }));
  const { revision } = await all(0);
  const history = {};
  for (let at = revision; at > 0; at -= 1) {
    const { type, kvs } = await all(at);
    if (type === 'refused') break;
    const lines = kvs.map(({ key, value, createRevision, modRevision, version }) =>
      [Buffer.from(key).toString('hex'), hash('sha1', value).slice(0, 8), createRevision, modRevision, version].join(),
    );
    history[at] = lines.join(' ');
  }
  return { revision, history };
}

async function save(directory, name = directory) {
  await delay(300);
  cpSync(join(work, directory), join(output, name), { recursive: true });
}

/** Records what release 0.1 reads after a restart on the saved directory. */
async function expect(name, member = 'a') {
  const filter = (path) => !basename(path).startsWith('lock-');
  cpSync(join(output, name), join(work, `${name}-reopened`), { recursive: true, filter });
  const reopened = await start(`${name}-reopened`, { name: member });
  expected[name] = await dump(reopened);
  await reopened.close();
}

/** Sends random requests of every kind, including ones that are refused when they execute. */
async function workload(member, seed, count) {
  let state = Number.parseInt(hash('sha1', seed).slice(0, 7), 16);
  const below = (limit) => {
    state = (state * 48271) % 0x7fffffff;
    return state % limit;
  };
  const pick = (list) => list[below(list.length)];
  const key = () => bytes(pick(['a', 'b', 'c', 'd', 'e', 'f', 'g\0', 'g\xff', '\x01']));
  const end = () => pick([null, null, null, null, null, key(), bytes('\0'), bytes('')]);
  const value = () => bytes(pick(['', '1', '-7', 'text', '\xff\0', '9223372036854775807', `${below(1000)}`]));
  const revision = () => member.status().revision - below(12) + 1;
  const compare = () => ({
    key: key(),
    end: end(),
    relation: pick(['equal', 'notEqual', 'greater', 'less']),
    ...pick([
      { target: 'version', version: below(3) },
      { target: 'create', revision: revision() },
      { target: 'mod', revision: revision() },
      { target: 'value', value: value() },
      { target: 'lease', lease: BigInt(below(2)) },
    ]),
  });
  const some = (make) => Array.from({ length: below(3) }, make);
  const operation = (depth) => {
    const kind = below(depth > 1 ? 12 : 18);
    if (kind < 6) return put(key(), value(), { previous: kind === 0, ignoreLease: kind === 1 });
    if (kind === 6) return put(key(), bytes(''), { ignoreValue: true });
    if (kind === 7) return put(key(), value(), { lease: BigInt(below(2)) });
    if (kind < 10) return remove(key(), { end: end(), previous: kind === 8 });
    if (kind < 12) return range(key(), { end: end(), revision: pick([0, revision(), 1]), limit: below(3) });
    const nested = () => operation(depth + 1);
    return txn(some(compare), [nested(), ...some(nested)], some(nested));
  };
  for (let index = 0; index < count; index += 1) {
    await member.call(below(6) === 0 ? increment(key(), BigInt(below(9) - 4)) : operation(0));
  }
}

/** Puts an increment into the log under a session and a sequence number, as a retrying client does. */
function sendIncrement(session, sequence) {
  const body = encodeRequest(increment(bytes('counter'), 1n));
  const command = { type: 'execute', client: 'a/gateway', session, sequence, acknowledged: 0, body };
  hosts.get('a').deliver('replica', { type: 'request', command });
  return delay(50);
}

async function singleMembers() {
  let member = await start('empty');
  await member.close();
  await save('empty');
  await expect('empty');

  member = await start('log-only', { name: 'orders' });
  const directory = join(work, 'log-only');
  const server = await serveRequestReply({
    member,
    directory,
    host: '127.0.0.1',
    port: await freePort(),
    advertised: [],
  });
  await workload(member, 'log-only', 400);
  await save('log-only');
  await server.close();
  await member.close();
  await expect('log-only', 'orders');

  // The flushed storage has a sweep in progress. The log has retries, and a second compaction.
  member = await start('sweeping', { flushMs: 50 });
  await workload(member, 'flushed', 200);
  await sendIncrement(1, 5000);
  await member.call(compact(member.status().revision - 20));
  await member.call(put(bytes('after'), bytes('compaction')));
  await save('sweeping');
  await member.close();
  await expect('sweeping');
  member = await start('sweeping');
  await workload(member, 'logged', 40);
  await member.call(compact(member.status().revision - 25));
  await member.call(compact(member.status().revision + 1));
  for (const [session, sequence] of [
    [1, 5000],
    [1, 5001],
    [1, 5001],
    [1, 1],
    [99, 1],
  ])
    await sendIncrement(session, sequence);
  await workload(member, 'logged again', 40);
  await member.call(put(bytes('last'), bytes('the last write')));
  await save('sweeping', 'killed');
  await save('sweeping', 'torn');
  await member.close();
  await expect('killed');
  const segment = join(output, 'torn/wal/0000000001.wal');
  const log = readFileSync(segment);
  writeFileSync(segment, log.fill(0, log.lastIndexOf('the last write')));
  await expect('torn');

  // Only the compaction remembers the revision, because the sweep has removed every row.
  member = await start('all-deleted', { flushMs: 50 });
  await member.call(put(bytes('key'), bytes('value')));
  await member.call(remove(bytes('key')));
  await member.call(compact(3));
  await save('all-deleted');
  await member.close();
  await expect('all-deleted');

  // The log has several segments, and writes that were refused because their responses exceed 16 MiB.
  member = await start('large');
  for (let index = 10; index < 22; index += 1) await member.call(put(bytes(`big${index}`), new Uint8Array(1_450_000)));
  const [from, end] = [bytes('big'), bytes('bih')];
  await member.call(remove(from, { end, previous: true }));
  await member.call(txn([], [range(from, { end }), put(bytes('refused'), bytes(''))]));
  await member.call(txn([], [range(from, { end, limit: 11 }), put(bytes('limited'), bytes(''))]));
  await member.call(txn([], [range(from, { end, keysOnly: true }), put(bytes('keys only'), bytes(''))]));
  await member.call(compact(member.status().revision));
  await save('large');
  await member.close();
  await expect('large');
}

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await new Promise((done) => server.close(done));
  return port;
}

async function clusterIn(directory) {
  const cluster = new Map();
  for (const name of 'abc') cluster.set(name, { host: '127.0.0.1', port: await freePort() });
  const members = {};
  return {
    members,
    async start(names, flushMs) {
      for (const name of names) members[name] = await start(`${directory}/${name}`, { name, cluster, flushMs });
      while ([...names].some((name) => !members[name].status().leader)) await delay(50);
    },
    async kill(name) {
      await save(`${directory}/${name}`);
      await hosts.get(name).close();
    },
    async makeLeader(name) {
      while (members[name].status().leader !== name) {
        hosts.get(name).deliver('replica', { type: 'takeOver', released: hosts.get(name).inspect('replica').promised });
        await delay(500);
      }
    },
  };
}

/** a lags, and has a vote that b and c overruled. No directory knows that the last acknowledged write was chosen. */
async function divergedCluster() {
  const cluster = await clusterIn('diverged');
  const { members } = cluster;
  await cluster.start('abc', 50);
  await workload(members.a, 'all three', 30);
  await cluster.kill('c');
  await workload(members.a, 'without c', 30);
  await members.a.call(compact(5));
  for (const name of 'ab') await cluster.kill(name);
  await save('diverged/a', 'earlier-copy-of-a');
  await cluster.start('ab');
  await cluster.makeLeader('a');
  await workload(members.a, 'a leads', 20);
  await cluster.kill('b');
  members.a.call(put(bytes('never'), bytes('acknowledged'))).catch(() => {});
  await cluster.kill('a');
  await cluster.start('bc'); // c catches up by a snapshot
  await workload(members.b, 'without a', 30);
  await members.b.call(put(bytes('last'), bytes('acknowledged')));
  expected.diverged = await dump(members.b);
  for (const name of 'bc') await cluster.kill(name);
}

/** c and then b are removed, and a goes on alone. */
async function shrunkCluster() {
  const cluster = await clusterIn('shrunk');
  await cluster.start('abc');
  await cluster.makeLeader('a');
  for (const node of 'cb') {
    await workload(cluster.members.a, `with ${node}`, 15);
    const change = { type: 'remove', node };
    hosts.get('a').deliver('replica', { type: 'changeMembership', client: 'a/replica', id: 1, change });
    await cluster.kill(node);
  }
  await workload(cluster.members.a, 'alone', 15);
  expected.shrunk = await dump(cluster.members.a);
  await cluster.kill('a');
}

/** A host that runs a process of the user's own, with records and rows. */
async function ownProcess() {
  const { Process } = await load('kernel/index.ts');
  const definition = ({ storage }) => {
    class Notes extends Process {
      onStart() {
        storage('notes').set('\0low', Uint8Array.of(1));
        storage('notes').set('\xffhigh', Uint8Array.of(2));
        for (const note of [1, 2]) this.persist({ note });
        this.flush({ type: 'flushed' });
      }

      onMessage() {}
    }
    return new Map([['notes', new Notes()]]);
  };
  const options = { node: 'n', cluster: 'n', listen: null, peers: new Map(), onOutput() {}, onFatal: console.error };
  const host = await Host.open({ ...options, directory: join(work, 'own-process'), definition });
  await save('own-process');
  await host.close();
}

await ownProcess();
await singleMembers();
await divergedCluster();
await shrunkCluster();
writeFileSync(join(output, 'expected.json'), JSON.stringify(expected, null, 1));
// A lock file names the command line and the machine that took it.
execFileSync('tar', ['-czf', ARCHIVE, '--exclude=lock-*', '--owner=0', '--group=0', '-C', output, '.']);
for (const directory of [work, output]) rmSync(directory, { recursive: true });
process.exit(0);
