/** The built package under the tools that restart a program when its files change. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/program.ts';
import { lacksPackages, Project } from './project.ts';

/** Source of a program that uses the storage thread, a cluster member's thread and the bcrypt thread. */
const usingThreads = (port: number): string => `
  import { open } from 'coterie';
  import { hashPassword } from './node_modules/coterie/dist/store/server/services/auth/passwords.js';
  import { LmdbEngine } from './node_modules/coterie/dist/runtimes/host/lmdb/engine.js';
  // A store's close hides a failed flush, because the log has the data.
  const engine = LmdbEngine.open('.engine');
  engine.storage('kv').set('key', new Uint8Array(1));
  await engine.storage('kv').flush();
  await engine.close();
  const results = [];
  for (const options of [{}, { name: 'a', cluster: { a: '127.0.0.1:${port}' } }]) {
    const store = await open('.data/' + results.length, options);
    await store.put('large', 'x'.repeat(500000)); // enough to be flushed on close
    results.push((await store.get('large')).value.length);
    await store.close();
  }
  results.push(String(await hashPassword('secret', 'test', 'bcrypt')).slice(0, 4));
  console.log('results', results.join());`;

/** Source of a program that reopens the store in a loop, so that it does not matter when nodemon starts watching. */
const OPENING_AGAIN = `
  import { open } from 'coterie';
  for (let count = 1; ; count += 1) {
    await (await open(process.argv[2])).close();
    console.log('opened', count);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }`;

describe('under a file watcher', { skip: lacksPackages }, () => {
  let project: Project;
  before(() => {
    project = new Project();
    project.write('app.mjs', OPENING_AGAIN);
  });
  afterEach(() => Program.killAll());
  after(() => project.remove());

  function runScript(dev: string): Program {
    project.write('package.json', JSON.stringify({ private: true, scripts: { dev } }));
    return new Program('npm', ['run', 'dev'], project.path);
  }

  it("the store's threads work under node --watch", async () => {
    const [port] = await freePorts(1);
    project.write('threads.mjs', usingThreads(port));
    const program = new Program(process.execPath, ['--watch', 'threads.mjs'], project.path);
    assert.equal(await program.line(/^results|Failed running/), 'results 500000,500000,$2b$', program.complaints);
  });

  it('nodemon restarts on writes to a visible data directory, unless --ignore excludes it', async () => {
    const looping = runScript('nodemon app.mjs data');
    await looping.line(/restarting due to changes/);
    await looping.kill();
    await assertKeepsRunning(runScript('nodemon --ignore data/ app.mjs data'));
  });

  it('nodemon ignores a data directory whose name starts with a dot', () =>
    assertKeepsRunning(runScript('nodemon app.mjs .hidden')));
});

async function assertKeepsRunning(program: Program): Promise<void> {
  assert.equal(await program.line(/restarting|^opened 10$/), 'opened 10');
}
