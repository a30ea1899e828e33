/** Follows the changelog's "Upgrading" steps in order, on a running 0.10 cluster with the manual's TLS setup. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type ConnectOptions, connect, open } from '../../../src/exports/coterie.ts';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import { read } from '../../manual/pages.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { execute } from '../../support/command.ts';
import { MAIN } from '../../support/paths.ts';
import { TestCluster, type TestNode } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';

const release = await unpackRelease('822f9756');
const authority = await CertificateAuthority.open(temporaryDirectory());
const { ca } = authority;
const memberPair = await authority.issue('member', ['127.0.0.1'], 1);
const appPair = await authority.issue('app', [], 1);
const WITHOUT_CERTIFICATE = { ca, discover: false, timeoutMs: PATIENCE_MS };
const ROOT = { user: 'root', password: 'correct horse' };

const flagsOf = (options: object): string[] => Object.entries(options).map(([name, value]) => `--${name}=${value}`);

/** Returns a function that asserts that a text appears in "Upgrading", after the text of the previous call. */
function readSteps(): (text: string) => void {
  let rest = /^## 0\.11.*?^### Upgrading$(.*?)^### /ms.exec(read('CHANGELOG.md'))?.[1] ?? '';
  return (text) => {
    assert(rest.includes(text), `the next steps of "Upgrading" must include: ${text}`);
    rest = rest.slice(rest.indexOf(text));
  };
}

async function readAnonymously({ client }: TestNode): Promise<string | undefined> {
  await using store = connect(client, WITHOUT_CERTIFICATE);
  return await store.get('card').then(
    (kv) => kv?.valueText,
    (error) => error.code,
  );
}

interface Variant {
  readonly isSharded: boolean;
  /** The text in "Upgrading" that describes this choice. */
  readonly choice: string;
  /** The clients' credentials from the first step on. */
  readonly credentials: ConnectOptions;
  /** Result of an anonymous read on an upgraded member. */
  readonly anonymousOutcome: string;
  prepare?(t: TestContext, runRelease: (line: string, input?: string) => Promise<void>): Promise<void>;
}

async function upgrade(t: TestContext, { isSharded, choice, credentials, anonymousOutcome, prepare }: Variant) {
  const step = readSteps();
  const directory = temporaryDirectory(t);
  const cluster = await TestCluster.prepare(3, flagsOf({ ca, ...memberPair }), release.main);
  t.after(() => cluster.close());
  const { endpoints, nodes } = cluster;
  const { user, password, ...pair } = credentials;
  const access = flagsOf({ endpoints, ca, ...pair, ...(user && { user: `${user}:${password}` }) });
  const run = async (main: string, words: string[], input = ''): Promise<void> => {
    const { code, stderr } = await execute(process.execPath, [main, ...words], { input });
    assert.equal(code, 0, `${words.join(' ')}: ${stderr}`);
  };
  const runRelease = (line: string, input?: string) => run(release.main, [...line.split(' '), ...access], input);
  const untilReady = (node: TestNode) =>
    eventually(async () => {
      const probe = await execute('curl', [
        '--fail',
        '--noproxy',
        '*',
        '--cacert',
        ca,
        `https://${node.client}/readyz`,
      ]);
      return probe.code === 0;
    }, `${node.name} to be ready`);
  const restart = async (node: TestNode, program: string): Promise<void> => {
    await node.stop();
    node.program = program;
    await node.start();
    await untilReady(node);
  };
  await using uploader = new Subprocess('the uploader');
  const follow = (main: string) =>
    uploader
      .spawn(process.execPath, [main, 'backup', join(directory, 'continuous'), '--follow', ...access])
      .line(/^following/);

  await Promise.all(nodes.map((node) => node.start()));
  for (const node of nodes) await untilReady(node);
  if (isSharded) await runRelease('shards grow --at d,m');
  await runRelease('put card 4242');
  for (const node of nodes) assert.equal(await readAnonymously(node), '4242');

  step('1. Prepare the store');
  step('Take a backup');
  await run(release.main, ['backup', join(directory, 'before.backup'), ...access]);
  step(choice);
  await prepare?.(t, runRelease);
  const options = { ca, timeoutMs: PATIENCE_MS, ...credentials };
  await using oldLoad = new Load(endpoints, 2, release.connect(endpoints, options));
  await follow(release.main);

  step('3. Upgrade');
  step('Restart the members with 0.11');
  for (const [index, node] of nodes.entries()) {
    for (const each of nodes) assert((await each.format()) <= 11, 'a member of 0.10 keeps the way back');
    await restart(node, MAIN);
    await oldLoad.progress(10);
    for (const upgraded of nodes.slice(0, index + 1)) assert.equal(await readAnonymously(upgraded), anonymousOutcome);
  }
  step('A sharded store gets format 12');
  step('Other stores stay at format 11');
  for (const node of nodes) await eventually(async () => (await node.format()) === (isSharded ? 12 : 11));

  step('Upgrade `backup --follow`, the clients');
  assert.equal(await uploader.stop(), 0, uploader.complaints);
  await follow(MAIN);
  await using newLoad = new Load(endpoints, 2, connect(endpoints, options));
  await Promise.all([oldLoad.progress(10), newLoad.progress(10)]);
  await Promise.all([oldLoad.stop(), newLoad.stop()]);
  for (const load of [oldLoad, newLoad]) {
    assert.equal(load.unknown, 0);
    await load.verify(endpoints, options);
  }
  assert.equal(await uploader.stop(), 0, uploader.complaints);
  await run(MAIN, ['restore', join(directory, 'continuous'), '--data', join(directory, 'restored')]);
  await using restored = await open(join(directory, 'restored'));
  await using live = connect(endpoints, options);
  for (const { prefix } of [oldLoad, newLoad])
    assert.equal(await restored.count({ prefix }), await live.count({ prefix }));

  if (isSharded) return;
  await restart(cluster.node('a'), release.main);
  await newLoad.verify([cluster.node('a').client], options);
}

test('a sharded cluster whose clients get certificates is upgraded, and then refuses anonymous clients', (t) =>
  upgrade(t, {
    isSharded: true,
    choice: 'Give every client a certificate',
    credentials: appPair,
    anonymousOutcome: 'authOff',
  }));

test('a cluster that enables authentication is upgraded, and its clients need only their passwords', (t) =>
  upgrade(t, {
    isSharded: false,
    choice: 'or enable authentication',
    credentials: ROOT,
    anonymousOutcome: 'noUser',
    async prepare(_, runRelease) {
      await runRelease('user add root', ROOT.password);
      await runRelease('user grant root root');
      await runRelease('auth enable');
    },
  }));

test('a cluster with COTERIE_ALLOW_ANONYMOUS is upgraded, admits everyone as before, and can be rolled back', (t) =>
  upgrade(t, {
    isSharded: false,
    choice: 'set `COTERIE_ALLOW_ANONYMOUS=true`, which 0.10 ignores',
    credentials: {},
    anonymousOutcome: '4242',
    async prepare(t) {
      process.env['COTERIE_ALLOW_ANONYMOUS'] = 'true';
      t.after(() => delete process.env['COTERIE_ALLOW_ANONYMOUS']);
    },
  }));
