/**
 * Has a release write the fixtures in test/releases/COMMIT. Run it once, when the release is made:
 *
 *     node test/releases/write-fixtures.ts CHECKOUT COMMIT [FIXTURE...]
 *
 * CHECKOUT is the release with its dependencies installed. Only its command line and its client write anything.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { TestCluster } from '../e2e/cluster.ts';
import { execute } from '../e2e/command.ts';
import { until } from '../e2e/until.ts';
import { archiveOf, releaseIn } from './archives.ts';
import { describeKeys, ROOT, writeContents, writeUsers } from './contents.ts';
import { storedGroups } from './stored-groups.ts';

const FIXTURES = { 'one-member': oneMember, 'three-members': threeMembers, sharded, backup, lab };
/** A trace may be cut between any two lines. */
const TRACE_LINES = 400;

const [given, commit, ...chosen] = process.argv.slice(2);
assert(given !== undefined && commit !== undefined, `usage: CHECKOUT COMMIT [${Object.keys(FIXTURES).join('|')}]...`);
const checkout = resolve(given);
const main = join(checkout, 'src/cli/main.ts');
/** The client of 0.1 has another path, and writes none of these fixtures. */
const release = existsSync(join(checkout, 'src/store/client/index.ts')) ? await releaseIn(checkout) : null;
const help = await run('--help');
const has = (command: string): boolean => new RegExp(`^ +${command} `, 'm').test(help);

for (const name of chosen.length > 0 ? chosen : Object.keys(FIXTURES)) {
  const out = await mkdtemp(join(tmpdir(), 'coterie-fixture-'));
  await FIXTURES[name](out);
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

/** Fills a cluster, and saves what the release reads back. */
async function fill(cluster: TestCluster, out: string): Promise<void> {
  await using store = release.connect(cluster.endpoints);
  const compacted = await writeContents(store);
  await writeFile(join(out, 'expected.json'), JSON.stringify({ keys: await describeKeys(store), compacted }, null, 2));
  if (has('user')) await writeUsers((line, input) => run(`${line} --endpoints ${cluster.endpoints}`, { input }));
}

/** Member c is killed, so that its last writes are only in its log. The others stop cleanly. */
async function saveMembers(cluster: TestCluster, out: string): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => (node.name === 'c' ? node.kill() : node.stop())));
  for (const { name, directory } of cluster.nodes) {
    await cp(directory, join(out, name), { recursive: true });
  }
}

function oneMember(out: string): Promise<void> {
  return withCluster(1, [], (cluster) => fill(cluster, out).then(() => saveMembers(cluster, out)));
}

function threeMembers(out: string): Promise<void> {
  return withCluster(3, [], (cluster) => fill(cluster, out).then(() => saveMembers(cluster, out)));
}

function backup(out: string): Promise<void> {
  return withCluster(1, [], async (cluster) => {
    await fill(cluster, out);
    await run(`backup ${join(out, 'store.backup')} --user root --endpoints ${cluster.endpoints}`);
  });
}

/**
 * Three shards, stopped with two splits and a transaction unfinished. The first shard has copied its upper half and not yet
 * handed it off; the second has handed off and not yet purged. The first and the third have prepared an acknowledged transfer.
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

    await Promise.all(cluster.nodes.map((node) => node.stop()));
    Object.assign(process.env, { RELEASE: checkout, LOST: `commit,cede:${first},purge:${groupAt('j')}` });
    for (const node of cluster.nodes) node.program = join(import.meta.dirname, 'lose-orders.ts');
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await using store = release.connect(cluster.endpoints, { ...ROOT, timeoutMs: 60_000 });
    const success = [release.op.put('bank/ann', '70'), release.op.put('zoo/yak', '130')];
    const { revision } = await store.commit({ success });
    await writeFile(join(out, 'transfer.json'), JSON.stringify({ revision }));
    // These wait for splits that never finish, and fail when the members stop.
    const splits = Promise.allSettled(['e', 'n'].map((at) => asRoot(`shards split ${at}`)));

    // Members flush by themselves after a while, and only then is this state in their database files.
    for (const { directory } of cluster.nodes) {
      let stored = [];
      await until(
        async () => {
          stored = await storedGroups(directory);
          const phases = stored.map(({ phase }) => phase);
          const isPrepared = stored.filter(({ prepared }) => prepared > 0).length === 2;
          const isSplitting = ['held', 'loading', 'ceded'].every((phase) => phases.includes(phase));
          return (isPrepared && isSplitting) || undefined;
        },
        () => `the groups are at another step: ${JSON.stringify(stored)}`,
      );
    }
    await saveMembers(cluster, out);
    await splits;
  });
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
  if (has('shards')) await trace('shards', 'sim shards --seed 1');
  if (has('protocols')) {
    await trace('simulated-raft', 'sim raft --seed 1');
    await trace('checked-paxos', 'check paxos --mistake');
  }
  await trace('checked-example', 'check examples/lock/naive.ts --faults crashes=1');
  if (!(await run('serve --help')).includes('--record')) return;
  await withCluster(3, ['--record'], async (cluster) => {
    await using store = release.connect(cluster.endpoints);
    for (const value of ['1', '2', '3']) await store.put('recorded', value);
    const leader = await cluster.leader();
    await leader.stop();
    await cp(join(leader.directory, 'recording'), join(out, 'recording'), { recursive: true });
  });
}
