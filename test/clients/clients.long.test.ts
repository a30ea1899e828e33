import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { execute } from '../support/command.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../support/servers/etcd.ts';
import { skipUnless, skipWithoutClients } from '../support/tools.ts';

/** Resolves with the names of the tests that pass at an etcd, or at what takes its place. */
type Suite = (endpoint: string) => Promise<readonly string[]>;

/** Debian's packages are for this one. */
const PYTHON = '/usr/bin/python3';
const PACKAGES = join(import.meta.dirname, 'node_modules');
const SOURCES = join(import.meta.dirname, '../../src');
/** Aliases in package.json for the other end of each peer dependency's supported range. */
const OTHER_VERSIONS = { keyv: 'keyv-6', 'node-cron': 'node-cron-4.6' };

describe("others' clients pass the same tests here as on a real etcd", { skip: isEtcdMissing, concurrency: 8 }, () => {
  let etcd: Etcd;
  let cluster: TestCluster;
  let endpoints: readonly string[];
  before(async () => {
    [etcd, cluster] = await Promise.all([Etcd.start(), TestCluster.start(3)]);
    endpoints = [etcd.address, (await cluster.follower()).client];
    for (const endpoint of endpoints) {
      await using store = connect(endpoint);
      await store.put('there', 'is something');
      await store.get('there'); // then a follower has it, too
    }
  });
  after(() => Promise.all([etcd.stop(), cluster.close()]));

  function compare(name: string, suite: Suite, skip: string | false): void {
    it(name, { skip }, async (t) => {
      const [theirs = [], first = []] = await Promise.all(endpoints.map(suite));
      const ours = new Set(first);
      const failed = (): string[] => theirs.filter((test) => !ours.has(test));
      // Some of these tests allow a second for what takes longer on a busy machine.
      for (let again = 0; again < 2 && failed().length > 0; again += 1) {
        for (const test of await suite(endpoints[1] ?? '')) ours.add(test);
      }
      t.diagnostic(`${name}: ${theirs.length} tests pass on etcd, ${theirs.length - failed().length} of them here`);
      assert.notEqual(theirs.length, 0);
      assert.deepEqual(failed(), []);
    });
  }

  const noPackages = skipWithoutClients();
  for (const name of ['etcd3', '@keyv/etcd', 'rate-limiter-flexible']) compare(name, onNode(name), noPackages);
  compare('our adapter for Keyv', onNode('keyv-coterie'), noPackages);

  const isToozThere = spawnSync(PYTHON, ['-c', 'import testtools, fixtures, tooz.tests']).status === 0;
  const noTooz = skipUnless(isToozThere, 'needs tooz: apt-get install python3-tooz python3-testtools python3-fixtures');
  compare('tooz, its locks and groups', inPython('test_coordination.TestAPI'), noTooz);
  compare('tooz, its partitions', inPython('test_partitioner.TestPartitioner'), noTooz);

  for (const asked of ['member list', 'endpoint status', 'endpoint hashkv', 'endpoint health', 'role list']) {
    it(`etcdctl ${asked} prints the same fields`, async () => {
      for (const format of ['json', 'fields', 'table']) {
        const typed = ['-w', format, ...asked.split(' ')];
        const ask = (): Promise<string[][]> => Promise.all(endpoints.map((endpoint) => fieldsIn(endpoint, typed)));
        let [theirs, ours = []] = await ask();
        // A member says so while a new leader is elected.
        while (ours.includes('"errors":')) {
          await cluster.leader();
          [theirs, ours = []] = await ask();
        }
        assert.deepEqual(ours, theirs, format);
      }
    });
  }
});

describe('our adapters', { skip: skipWithoutClients(), concurrency: true }, () => {
  it("pass abstract-level's suite", async () => {
    const { code, stdout } = await execute(process.execPath, [join(import.meta.dirname, 'abstract-level.js')]);
    assert.equal(code, 0, stdout.match(/^not ok.*/gm)?.join('\n') ?? stdout.slice(-1_000));
  });

  it('do what the examples of their page say', async () => {
    const page = await readFile(join(SOURCES, '../docs/guide/adapters.md'), 'utf8');
    const examples = [...page.matchAll(/```ts\n(.*?)```/gs)].map(([, code = '']) => code);
    assert.equal(examples.length, 4);
    const onOtherVersions = Object.entries(OTHER_VERSIONS).map(([name, alias]) => {
      const example = examples.find((code) => code.includes(`from '${name}'`));
      assert(example !== undefined, `no example imports ${name}`);
      return example.replace(`from '${name}'`, `from '${alias}'`);
    });
    await Promise.all([...examples, ...onOtherVersions].map(printsWhatItSays));
  });

  it('work under Keyv 6', async () => {
    const env = { NODE_TEST_CONTEXT: '' };
    const { code, stdout } = await execute(process.execPath, [join(import.meta.dirname, 'keyv-6.js')], { env });
    assert.equal(code, 0, stdout);
  });
});

/** Runs an example where the frameworks are; comments behind `console.log` say what it prints. */
async function printsWhatItSays(example: string): Promise<void> {
  const cwd = await mkdtemp(join(tmpdir(), 'coterie-adapter-'));
  try {
    await symlink(PACKAGES, join(cwd, 'node_modules'));
    const code = example
      .replaceAll("'coterie'", `'${join(SOURCES, 'exports/coterie.ts')}'`)
      .replaceAll(/'coterie\/(.*)'/g, `'${join(SOURCES, 'exports/$1.ts')}'`);
    await writeFile(join(cwd, 'example.mts'), code);
    const { stdout, stderr } = await execute(process.execPath, ['example.mts'], { cwd });
    const said = example.match(/(?<=console\.log.*\/\/ ).*/g) ?? [];
    // node-cron warns if a busy machine makes it late for a second, and then runs the task in the next.
    const complaints = stderr.replaceAll(/^.*\[NODE-CRON\].* missed execution at .*\n/gm, '');
    assert.deepEqual([stdout.trim().replaceAll('\n', ', '), complaints], [said.join(', '), '']);
  } finally {
    await rm(cwd, { recursive: true });
  }
}

/** A file beside this one has a package's tests. */
function onNode(name: string): Suite {
  const file = join(import.meta.dirname, `${name.replace(/^@/, '').replace('/', '-')}.js`);
  return async (endpoint) => {
    // Else the inner runner would speak to ours in its own tongue.
    const env = { ENDPOINT: endpoint, NODE_TEST_CONTEXT: '' };
    const { stdout } = await execute(process.execPath, ['--test-reporter=tap', file], { env });
    return [...stdout.matchAll(/^ *ok \d+ - (.*)\n *---\n.*\n *type: 'test'/gm)].map(([, test = '']) => test);
  };
}

/** tooz brings its own tests. */
function inPython(tests: string): Suite {
  return async (endpoint) => {
    const env = { TOOZ_TEST_URL: `etcd3://${endpoint}`, PYTHONWARNINGS: 'ignore' };
    const { stderr } = await execute(PYTHON, ['-m', 'unittest', '-v', `tooz.tests.${tests}`], { env });
    return [...stderr.matchAll(/^(\S+) \.\.\. ok$/gm)].map(([, test = '']) => test);
  };
}

/** Returns the names of the fields that etcdctl prints: the values are each store's own. */
async function fieldsIn(endpoint: string, typed: readonly string[]): Promise<string[]> {
  const flags = ['--endpoints', `http://${endpoint}`, '--dial-timeout=60s', '--command-timeout=60s'];
  const { stdout, stderr } = await execute('etcdctl', [...flags, ...typed], { env: { ETCDCTL_API: '3' } });
  const names = stdout.match(/"\w+" ?:|(?<=\| +)[A-Z][A-Z ]*(?= +\|)/g) ?? [stderr];
  return [...new Set(names.map((name) => name.trim()))].sort();
}
