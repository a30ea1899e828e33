/** What keeps a process alive, and what lets it exit, on each runtime that the manual lists. */
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { execute } from '../../support/command.ts';
import { ROOT } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { Project, RUNTIMES } from './runtimes.ts';

/** The copy keeps the program's folder, so that its import of `test/support` resolves. */
const PROGRAM = 'test/e2e/package/keep-alive.mjs';
const WRITER = 'write-and-end.mjs';
const OWN_NODE = { name: `Node ${process.versions.node}`, command: [process.execPath], skip: false };

const WAITS = [
  ...['a worker', 'a cron', 'a watch', 'a subscription', 'a watch of leaders'],
  ...['a wait for a result', 'a wait for a lock', 'a wait for a permit', 'a campaign'],
];
const IDLE = [
  ...['a key with a TTL', 'a delayed job', 'a lease that is kept alive', 'a held lock', 'a won election'],
  ...['a rate limiter', 'a closed store that had a worker'],
];

const project = new Project();
const { newPath, env } = project;
before(() => {
  project.install();
  cpSync(join(import.meta.dirname, 'keep-alive-program.js'), join(project.directory, PROGRAM));
  for (const path of ['test/support/suspend.ts', 'test/support/until.ts'])
    cpSync(join(ROOT, path), join(project.directory, path));
  const writer = `
    import { open } from 'coterie';
    const { directory, options } = JSON.parse(process.argv[2]);
    const store = await open(directory, options);
    await store.put('last', 'written');`;
  writeFileSync(join(project.directory, WRITER), writer);
});

async function instanceOptions() {
  const [port] = await freePorts(1);
  return { name: 'a', cluster: { a: `127.0.0.1:${port}` } };
}

/**
 * Setups by mode, each of which returns the program's settings. With `serverPid`, the store runs in another process.
 */
const MODES: Record<string, (t: TestContext, command: readonly string[]) => Promise<Record<string, unknown>>> = {
  'a store in memory': async () => ({ directory: ':memory:' }),
  'an embedded store': async () => ({ directory: newPath() }),
  async 'an embedded store with a console, metrics and a backup'() {
    const [console, metrics] = await freePorts(2);
    return { directory: newPath(), options: { console, metrics, backup: { to: newPath(), intervalMs: 20 } } };
  },
  'the owner of a shared directory': async () => ({ directory: newPath(), options: { shared: true } }),
  async 'a client of a shared directory'(t, command) {
    const [directory, owner] = [newPath(), project.start(t, command)];
    await owner.call('open', directory, { shared: true });
    return { directory, options: { shared: true, timeoutMs: PATIENCE_MS }, serverPid: owner.pid };
  },
  'an instance of a cluster': async () => ({ directory: newPath(), options: await instanceOptions() }),
  async 'a connection'(t) {
    const cluster = await TestCluster.start(1);
    t.after(() => cluster.close());
    const [{ client, pid }] = cluster.nodes;
    return { endpoint: client, options: { timeoutMs: PATIENCE_MS }, serverPid: pid };
  },
};

const UPLOADERS = {
  'an embedded store': async () => ({}),
  'the owner of a shared directory': async () => ({ shared: true }),
  'an instance of a cluster': instanceOptions,
};

for (const { name, command, skip } of [OWN_NODE, ...RUNTIMES]) {
  const [file, ...words] = command;
  const run = (program: string, settings: object) =>
    execute(file, [...words, program, JSON.stringify(settings)], { cwd: project.directory, env });

  // The programs are mostly idle, so several run at once.
  describe(`on ${name}`, { skip, concurrency: 4 }, () => {
    for (const [mode, prepare] of Object.entries(MODES)) {
      test(`${mode} keeps the process alive only while an operation is pending`, async (t) => {
        const settings = await prepare(t, command);
        const waits = 'serverPid' in settings ? [...WAITS, 'a call to a paused server'] : WAITS;
        const { code, stdout, stderr } = await run(PROGRAM, settings);
        assert.deepEqual(
          stdout.trimEnd().split('\n'),
          [
            'an idle store: exits',
            ...waits.map((each) => `${each}: stays alive, then exits`),
            ...IDLE.map((each) => `${each}: exits`),
          ],
          `${stdout}${stderr}`,
        );
        assert.equal(code, 0, stderr);
      });
    }
  });

  describe(`on ${name}, a program that ends without close()`, { skip }, () => {
    for (const [uploader, prepare] of Object.entries(UPLOADERS)) {
      test(`a program that exits without close() waits for the upload of ${uploader}`, async () => {
        const [to, restored] = [newPath(), newPath()];
        // With this interval, only the flush at exit can upload in time.
        const options = { ...(await prepare()), backup: { to, intervalMs: 60_000 } };
        const { code, stderr } = await run(WRITER, { directory: newPath(), options });
        assert.equal(code, 0, stderr);
        assert.doesNotMatch(stderr, /backupFailing/);
        assert.equal((await runRecorded(['restore', to, '--data', restored])).stderr, '');
        await using store = await open(restored);
        assert.equal((await store.get('last'))?.valueText, 'written');
      });
    }

    test('a program without close() exits with a warning if the backup destination fails', async () => {
      const [directory, to] = [newPath(), newPath()];
      await (await open(directory)).close();
      writeFileSync(to, '');
      const { code, stderr } = await run(WRITER, { directory, options: { backup: { to } } });
      assert.equal(code, 0, stderr);
      assert.match(stderr, /this process is exiting, and the backup .* lacks the last changes: the backup is failing/);
    });
  });
}
