/** Runs the examples that need a server. Only their ports are replaced. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../src/exports/coterie.ts';
import { GO_FLAGS } from '../conformance/suites.ts';
import { ROOT } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { skipUnless, skipWithout } from '../support/tools.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { codeOf, promisedOutput, read, stepsOf } from './pages.ts';

const run = promisify(execFile);
/** Has the pinned Go and Java clients. */
const CONFORMANCE = join(ROOT, 'test/conformance');
/** These programs end too soon to gain from the JVM's optimizing compiler. */
const QUICK_JVM = '-XX:TieredStopAtLevel=1';
const python = ['python3', '/usr/bin/python3'].find((path) => spawnSync(path, ['-c', 'import etcd3gw']).status === 0);
const skipPython = skipUnless(python !== undefined, 'needs etcd3gw: apt-get install python3-etcd3gw');

describe("the manual's clients", () => {
  let cluster: TestCluster;
  let directory: string;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'coterie-clients-'));
    cluster = await TestCluster.start(1);
    await cluster.leader();
  });
  after(async () => {
    await cluster?.close();
    rmSync(directory, { recursive: true });
  });

  const withPort = (code) => code.replaceAll(/\b[12]?2379\b/g, cluster.endpoints[0].split(':')[1]);

  /** Runs a page's program while Node holds its lock, and releases the lock once the program is queued behind Node. */
  async function runBehindLock({ signal }, language, name, [program, ...flags]) {
    const code = codeOf(`docs/clients/${language}.md`, language);
    const file = join(directory, name);
    writeFileSync(file, withPort(code));
    await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    const lock = await store.lock('locks/report', { ttlSeconds: 600 });
    const { revision } = await store.put('started', language);
    const waiters = store.watch({ prefix: 'locks/report/' }, { revision })[Symbol.asyncIterator]();
    const running = run(program, [...flags, file], { cwd: CONFORMANCE, signal });
    assert.equal(await Promise.race([waiters.next().then(() => 'waits'), running]), 'waits');
    await lock.release();
    assert.equal((await running).stdout, promisedOutput(code));
  }

  test('the examples of connect() print what their comments say', async ({ signal }) => {
    const [unused] = await freePorts(1);
    const code = withPort(codeOf('docs/guide/connect.md', 'ts')).replace("127.0.0.1:9'", `127.0.0.1:${unused}'`);
    const flags = ['--conditions=coterie-source', '--input-type=module', '--eval', stripTypeScriptTypes(code)];
    const { stdout, stderr } = await run(process.execPath, flags, { cwd: ROOT, signal });
    assert.deepEqual({ stdout, stderr }, { stdout: promisedOutput(code), stderr: '' });
  });

  test("the Python example works, and shares Node's lock", { skip: skipPython }, (t) =>
    runBehindLock(t, 'python', 'example.py', [python]),
  );

  test("the Go example works, and shares Node's lock", { skip: skipWithout('go') }, async (t) => {
    const [, module, version] = /go get (.*)@(.*)/.exec(read('docs/clients/go.md'));
    assert.ok(read('test/conformance/go.mod').includes(`${module} ${version}\n`), 'the page names the tested version');
    await runBehindLock(t, 'go', 'main.go', ['go', 'run', ...GO_FLAGS]);
  });

  test("the Java example works, and shares Node's lock", { skip: skipWithout('javac', 'mvn') }, async (t) => {
    const pom = 'test/conformance/clients/jetcd/pom.xml';
    const dependency = codeOf('docs/clients/java.md', 'xml').replaceAll(' ', '');
    assert.ok(read(pom).replaceAll(' ', '').includes(dependency), 'the page names the tested version');
    const env = { ...process.env, MAVEN_OPTS: `${QUICK_JVM} ${process.env.MAVEN_OPTS ?? ''}` };
    await run('mvn', ['--batch-mode', '--quiet', '--file', pom, 'dependency:build-classpath'], { cwd: ROOT, env });
    const classpath = read('.tmp/conformance/jetcd/classpath');
    await runBehindLock(t, 'java', 'Example.java', ['java', QUICK_JVM, '-cp', classpath]);
  });

  test('a Python program works the job that the CLI has added', { skip: skipWithout('python3') }, async () => {
    const page = 'docs/clients/overview.md';
    const script = join(directory, 'send.py');
    writeFileSync(script, codeOf(page, 'python'));
    const env = { ...process.env, COTERIE_ENDPOINTS: cluster.endpoints[0] };
    const stop = Promise.withResolvers<void>();
    const work = codeOf(page, 'sh').trim().split(' ').slice(1).with(-1, script);
    const working = runRecorded(work, { env, interrupted: () => stop.promise });
    try {
      for (const { words, shown } of stepsOf(page)) {
        const { stdout, stderr } = await Promise.race([runRecorded(words.slice(1), { env }), working]);
        assert.equal(stdout, shown, stderr);
      }
    } finally {
      stop.resolve();
      await working;
    }
  });
});
