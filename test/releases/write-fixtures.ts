/**
 * Uses a release to write the fixtures in test/releases/COMMIT. Run it once, when the release is made:
 *
 *     node test/releases/write-fixtures.ts CHECKOUT COMMIT [FIXTURE...]
 *
 * CHECKOUT is the latest release with its dependencies installed. Only its command line and its client write anything.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { RANDOM_SESSION_MIN } from '../../src/store/api/random-session.ts';
import { execute } from '../support/command.ts';
import { freePorts, holdFixedPorts } from '../support/ports.ts';
import { TestCluster, TestNode } from '../support/servers/cluster.ts';
import { until } from '../support/until.ts';
import { archiveOf, releaseIn } from './archives.ts';
import {
  openSession,
  SESSION_STORES,
  sendFirstCommand,
  UNACKNOWLEDGED_KEYS,
  type UnacknowledgedWrite,
} from './client-sessions.ts';
import { describeKeys, ROOT, SHORT_LIVED, writeContents, writeUsers } from './contents.ts';
import { writeContents04 } from './contents-0.4.ts';
import { writeContents05 } from './contents-0.5.ts';
import { writeContents06 } from './contents-0.6.ts';
import { writeContents07 } from './contents-0.7.ts';
import { writeContents08 } from './contents-0.8.ts';
import { writeContents09 } from './contents-0.9.ts';
import { writeContents010 } from './contents-0.10.ts';
import { writeEarlyJobs } from './early-jobs.ts';
import { writeLaterContents } from './later-contents.ts';
import { type StoredGroup, storedGroups } from './stored-groups.ts';
import { writeEmbeddedBackup, writeShardedBackup } from './write-continuous-backups.ts';

const FIXTURES = {
  'one-member': oneMember,
  'three-members': threeMembers,
  sharded,
  merged,
  recovered,
  'mid-deploy': midDeploy,
  'client-sessions': clientSessions,
  backup,
  'continuous-embedded': continuousEmbedded,
  'continuous-sharded': continuousSharded,
  lab,
  chunks,
};
/** Fixtures that are written only if the command line names them. */
const OPTIONAL_FIXTURES = { 'early-jobs': earlyJobs };
/** A trace may be cut between any two lines. */
const TRACE_LINES = 400;

type Members = Pick<TestCluster, 'nodes' | 'endpoints'>;

const [given, commit, ...chosen] = process.argv.slice(2);
assert(given !== undefined && commit !== undefined, `usage: CHECKOUT COMMIT [${Object.keys(FIXTURES).join('|')}]...`);
const checkout = resolve(given);
const main = join(checkout, 'src/cli/main.ts');
const release = await releaseIn(checkout);
// Failed jobs store their stack traces, which would name this machine's paths.
Error.stackTraceLimit = 0;

for (const name of chosen.length > 0 ? chosen : Object.keys(FIXTURES)) {
  const out = await mkdtemp(join(tmpdir(), 'coterie-fixture-'));
  await { ...FIXTURES, ...OPTIONAL_FIXTURES }[name](out);
  const archive = archiveOf(commit, name);
  await mkdir(dirname(archive), { recursive: true });
  execFileSync('tar', ['-czf', archive, '--owner=0', '--group=0', '--exclude=lock.mdb', '-C', out, '.']);
  await rm(out, { recursive: true });
  console.log(`wrote ${archive}`);
}

async function run(line: string, { input = '', codes = [0] } = {}): Promise<string> {
  const typed = ['--conditions=coterie-source', main, ...line.split(' ')];
  const env = { COTERIE_PASSWORD: ROOT.password };
  const { code, stdout, stderr } = await execute(process.execPath, typed, { input, env, cwd: checkout });
  assert(codes.includes(code), `${line}: ${stdout}${stderr}`);
  return stdout;
}

async function withCluster(count: number, flags: string[], use: (cluster: TestCluster) => Promise<void>) {
  const cluster = await TestCluster.start(count, flags, main);
  await use(cluster).finally(() => cluster.close());
}

async function fill(members: Members, out: string): Promise<void> {
  await fillKeys(members, out);
  await writeUsers((line, input) => run(`${line} --endpoints ${members.endpoints}`, { input }));
}

/** Writes all contents but the users, and saves what the release reads back. */
async function fillKeys({ endpoints }: Members, out: string): Promise<void> {
  await using store = release.connect(endpoints, { timeoutMs: 60_000 });
  const compacted = await writeContents(store);
  await writeLaterContents(release, endpoints);
  await writeContents04(store);
  await writeContents05(store);
  await writeContents06(store);
  await writeContents07(store);
  await writeContents08(store);
  await writeContents09(store);
  await writeContents010(store, checkout);
  await writeFile(join(out, 'expected.json'), JSON.stringify({ keys: await describeKeys(store), compacted }, null, 2));
}

async function putShortLived({ endpoints }: Members): Promise<void> {
  await using store = release.connect(endpoints, { ...ROOT, timeoutMs: 60_000 });
  await store.put(SHORT_LIVED, 'expiring', { ttlMs: 1_000 });
}

/** Member c is killed, so that its last writes are only in its log. The others stop cleanly. */
async function saveMembers(cluster: Members, out: string): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => (node.name === 'c' ? node.kill() : node.stop())));
  for (const { name, directory } of cluster.nodes) {
    // Like any file backup, this one leaves out the socket of a killed member's directory lock.
    await cp(directory, join(out, name), { recursive: true, filter: (path) => !path.endsWith('.sock') });
    // The lock's claim describes its holder with this machine's paths.
    for (const claim of globSync(join(out, name, 'claim-*'))) await writeFile(claim, '"coterie serve"');
  }
}

function earlyJobs(out: string): Promise<void> {
  return withCluster(1, [], async (cluster) => {
    await writeEarlyJobs(release, cluster.endpoints);
    await saveMembers(cluster, out);
  });
}

function oneMember(out: string): Promise<void> {
  return singleGroup(1, out);
}

function threeMembers(out: string): Promise<void> {
  return singleGroup(3, out);
}

function singleGroup(count: number, out: string): Promise<void> {
  return withCluster(count, [], async (cluster) => {
    await fill(cluster, out);
    await putShortLived(cluster);
    await saveMembers(cluster, out);
  });
}

function backup(out: string): Promise<void> {
  return withCluster(1, [], async (cluster) => {
    await fill(cluster, out);
    await run(`backup ${join(out, 'store.backup')} --user root --endpoints ${cluster.endpoints}`);
  });
}

async function continuousEmbedded(out: string): Promise<void> {
  await writeEmbeddedBackup(out, release, run);
  await removeLocks(out);
}

function continuousSharded(out: string): Promise<void> {
  return withCluster(1, [], async (cluster) => {
    await writeShardedBackup(out, release, run, cluster, () => fillKeys(cluster, out));
    await saveMembers(cluster, out);
  });
}

/**
 * Three shards, stopped with two splits and a transaction unfinished. The first shard has copied its upper half and not yet
 * handed it off; the second has handed off and not yet been released. The first and the third have prepared an acknowledged transfer.
 */
function sharded(out: string): Promise<void> {
  return withCluster(3, [], async (cluster) => {
    const admin = (line: string) => run(`${line} --endpoints ${cluster.endpoints}`);
    const asRoot = (line: string) => admin(`${line} --user root`);
    await admin('shards grow --at j,t');
    await fill(cluster, out);
    const { groups } = JSON.parse(await asRoot('shards --json'));
    const groupAt = (from: string) => groups.find(({ shard }) => shard?.from === from).group;
    const first = groups.find(({ shard }) => shard?.to === 'j').group;

    await restartLosing(cluster, `commit,cede:${first},release:${groupAt('j')}`);
    // These wait for splits that never finish, and fail when the members stop.
    const splits = Promise.allSettled(['e', 'n'].map((at) => asRoot(`shards split ${at}`)));
    await untilStored(cluster, (stored) =>
      ['held', 'loading', 'ceded'].every((wanted) => stored.some(({ phase }) => phase === wanted)),
    );

    // A split would not begin after this, while a transaction is in doubt.
    await using store = release.connect(cluster.endpoints, { ...ROOT, timeoutMs: 60_000 });
    const success = [release.op.put('bank/ann', '70'), release.op.put('zoo/yak', '130')];
    const { revision } = await store.commit({ success });
    await writeFile(join(out, 'transfer.json'), JSON.stringify({ revision }));
    await untilStored(cluster, (stored) => stored.filter(({ prepared }) => prepared > 0).length === 2);
    await saveMembers(cluster, out);
    await splits;
  });
}

/**
 * Four shards. The lower two have merged. The upper two have handed off their keys to a new group, which has not opened
 * yet.
 */
function merged(out: string): Promise<void> {
  return withCluster(3, [], async (cluster) => {
    const asRoot = (line: string) => run(`${line} --endpoints ${cluster.endpoints} --user root`);
    await run(`shards grow --at d,j,t --endpoints ${cluster.endpoints}`);
    await fill(cluster, out);
    await asRoot('shards merge d');
    await restartLosing(cluster, 'open');
    const merge = Promise.allSettled([asRoot('shards merge t')]);
    await untilStored(cluster, (stored) => {
      const phases = stored.map(({ phase }) => phase).toSorted();
      return phases.join() === 'ceded,ceded,loading,settled,settled';
    });
    await saveMembers(cluster, out);
    await merge;
  });
}

/** Three shards on a, x and y. Then x and y are lost, a recovers every group and the core, and b and c join. */
async function recovered(out: string): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-recovered-'));
  const addresses = (await freePorts(10)).map((port) => `127.0.0.1:${port}`);
  const founders = [...'axy'].map((name, index) => `${name}=${addresses[5 + index]}`).join();
  const nodes = [...'axybc'].map((name, index) => {
    const flags = index < 3 ? ['--cluster', founders] : ['--peer', addresses[5 + index], '--join', addresses[0]];
    const node = new TestNode({ name, client: addresses[index], calls: 0 }, join(directory, name), flags);
    node.program = main;
    return node;
  });
  const [a, x, y, b, c] = nodes;
  const members = (...nodes: TestNode[]): Members => ({ nodes, endpoints: nodes.map(({ client }) => client) });
  const asRoot = (line: string) => run(`${line} --endpoints ${a.client} --user root`);
  try {
    await Promise.all([a, x, y].map((node) => node.start()));
    await run(`shards grow --at j,t --endpoints ${a.client}`);
    await fill(members(a, x, y), out);
    await Promise.all([x.kill(), y.kill()]);
    await until(
      () => asRoot('recover --lost x,y --lease-ttl 10s --confirm').catch(() => undefined),
      () => 'the store does not recover',
    );
    Object.assign(process.env, { COTERIE_USER: `${ROOT.user}:${ROOT.password}` });
    await b.start();
    await c.start();
    delete process.env.COTERIE_USER;
    await until(
      async () => {
        const overview = JSON.parse(await asRoot('shards --json'));
        const isRepaired = overview.groups.every(({ replicas, move }) => replicas.length === 3 && move === null);
        return (isRepaired && overview.nodes.every(({ core }) => core !== 'learner')) || undefined;
      },
      () => 'the groups are not repaired',
    );
    await using store = release.connect(a.client, ROOT);
    const { keys } = JSON.parse(await readFile(join(out, 'expected.json'), 'utf8'));
    assert.deepEqual(await describeKeys(store), keys, 'a lagged behind the lost members; run this again');
    const { revision } = await store.put(SHORT_LIVED, 'expiring', { ttlMs: 1_000 });
    await writeFile(join(out, 'recovery.json'), JSON.stringify({ revision }));
    await saveMembers(members(a, b, c), out);
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(directory, { recursive: true });
  }
}

async function midDeploy(out: string): Promise<void> {
  await holdFixedPorts();
  const { signal, stderr } = spawnSync(process.execPath, [join(import.meta.dirname, 'mid-deploy.ts'), checkout, out]);
  assert.equal(signal, 'SIGKILL', String(stderr));
  await removeLocks(out);
}

async function clientSessions(out: string): Promise<void> {
  for (const [name, boundary] of Object.entries(SESSION_STORES)) {
    await withCluster(1, [], async (cluster) => {
      const [node] = cluster.nodes;
      if (boundary !== null) await run(`shards grow --at ${boundary} --endpoints ${node.client}`);
      const writes: UnacknowledgedWrite[] = [];
      for (const [index, keys] of UNACKNOWLEDGED_KEYS.entries()) {
        if (index === 2) {
          // These values are large enough for each group to move its log into the database file when it stops.
          await using store = release.connect(node.client, { timeoutMs: 60_000 });
          for (const key of ['a/large', 'z/large']) await store.put(key, new Uint8Array(300_000));
          await node.stop();
          await node.start();
        }
        const session = boundary === null ? await openSession(node.client, `${index}`) : RANDOM_SESSION_MIN + index;
        writes.push({ keys, session, revision: await sendFirstCommand(node.client, session, keys) });
      }
      await node.kill();
      await saveMembers(cluster, join(out, name));
      await writeFile(join(out, name, 'writes.json'), JSON.stringify(writes));
    });
  }
}

/** The claim files of nodes name this machine's paths. */
async function removeLocks(parent: string): Promise<void> {
  for (const file of globSync(join(parent, '*/{claim,lock}-*'))) await rm(file);
}

/** Restarts the members so that their groups lose these commands. See `lose-orders.ts`. */
async function restartLosing({ nodes }: Members, commands: string): Promise<void> {
  await Promise.all(nodes.map((node) => node.stop()));
  Object.assign(process.env, { RELEASE: checkout, LOST: commands });
  for (const node of nodes) node.program = join(import.meta.dirname, 'lose-orders.ts');
  await Promise.all(nodes.map((node) => node.start()));
}

/** Members flush automatically after a while, and only then do their database files contain the state. */
async function untilStored({ nodes }: Members, isReached: (groups: StoredGroup[]) => boolean): Promise<void> {
  for (const { directory } of nodes) {
    let stored: StoredGroup[] = [];
    await until(
      async () => {
        stored = await storedGroups(directory);
        return isReached(stored) || undefined;
      },
      () => `the groups are at another step: ${JSON.stringify(stored)}`,
    );
  }
}

/** Traces of the simulator and the checker, the shipped scenarios, and a member's flight recording. */
async function lab(out: string): Promise<void> {
  const trace = async (name: string, line: string): Promise<void> => {
    const file = join(out, `${name}.trace`);
    await run(`${line} --trace ${file}`, { codes: [0, 1] });
    const lines = (await readFile(file, 'utf8')).trimEnd().split('\n');
    await writeFile(file, `${lines.slice(0, TRACE_LINES + 1).join('\n')}\n`);
  };
  await cp(join(checkout, 'scenarios'), join(out, 'scenarios'), { recursive: true });
  await trace('store', 'sim leader-crash --seed 1');
  await trace('simulated-example', 'sim examples/lock-service.ts --seed 1');
  await trace('shards', 'sim shards --seed 1');
  await trace('simulated-raft', 'sim raft --seed 1');
  await trace('checked-paxos', 'check paxos --mistake');
  await trace('checked-example', 'check examples/lock/naive.ts --faults crashes=1');
  await withCluster(3, ['--record'], async (cluster) => {
    await using store = release.connect(cluster.endpoints);
    for (const value of ['1', '2', '3']) await store.put('recorded', value);
    const leader = await cluster.leader();
    await leader.stop();
    await cp(join(leader.directory, 'recording'), join(out, 'recording'), { recursive: true });
  });
}

/** A data directory of `run chunk-store`, with its built-in files and two others, and traces of that entry. */
async function chunks(out: string): Promise<void> {
  const files = ['package.json', 'src/protocols/chunk-store/coding.ts'];
  await run(`run chunk-store --data ${join(out, 'data')} --seconds 10`);
  await run(`run chunk-store ${files.join(' ')} --data ${join(out, 'data')} --seconds 10`);
  await removeLocks(join(out, 'data'));
  const texts = await Promise.all(files.map(async (file) => [file, await readFile(join(checkout, file), 'utf8')]));
  await writeFile(join(out, 'files.json'), JSON.stringify(Object.fromEntries(texts)));
  await run(`check chunk-store --mistake --trace ${join(out, 'checked.trace')}`, { codes: [1] });
  await run(`sim chunk-store --seed 1 --trace ${join(out, 'simulated.trace')}`);
}
