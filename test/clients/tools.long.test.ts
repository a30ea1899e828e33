import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { NODES } from '../support/nodes.ts';
import { freePorts } from '../support/ports.ts';
import { everyNth, sample } from '../support/seeds.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../support/servers/etcd.ts';
import { lacksPackages, Project } from './project.ts';

const tool = createRequire(import.meta.url);

/**
 * Source of a program that opens or connects to a store in each possible way, and prints the value read or the error's
 * code and message.
 */
const service = (endpoint: string, etcd: string, port: number): string => `
  import { connect, open } from 'coterie';
  async function attempt(way, getStore) {
    try {
      const store = await getStore();
      await store.put('large', 'x'.repeat(500000)); // enough to be flushed on close, by the writer's thread
      await store.put('key', 'works');
      await store.status();
      console.log(way + ': ' + (await store.get('key')).valueText);
      await store.close();
    } catch (error) {
      console.log(way + ': ' + error.code + ' ' + error.message);
    }
  }
  async function main() {
    const data = 'data-' + process.pid;
    await attempt('connect', () => connect('${endpoint}'));
    await attempt('etcd', () => connect('${etcd}', { timeoutMs: 2 ** 32 })); // by gRPC, a CommonJS package
    await attempt('memory', () => open(':memory:'));
    await attempt('directory', () => open(data));
    await attempt('member', () => open(data + '-a', { name: 'a', cluster: { a: '127.0.0.1:${port}' } }));
    console.log('created: ' + process.getBuiltinModule('node:fs').existsSync(data));
  }
  main();`;

const ANYWHERE = 'connect: works\netcd: works\nmemory: works\n';
const ALL_WORK = `${ANYWHERE}directory: works\nmember: works\ncreated: true\n`;
const REFUSAL = 'bundled .*--external:coterie.*externals.*serverExternalPackages.*';
const OPEN_REFUSED = new RegExp(`^${ANYWHERE}directory: ${REFUSAL}\nmember: ${REFUSAL}\ncreated: false\n$`);

describe("in a user's project", { skip: lacksPackages || isEtcdMissing }, () => {
  let project: Project;
  let cluster: TestCluster;
  let etcd: Etcd;
  let port: number;
  before(async () => {
    project = new Project();
    [cluster, etcd] = await Promise.all([TestCluster.start(1), Etcd.start()]);
    [port = 0] = await freePorts(1);
    project.write('service.mjs', service((await cluster.leader()).client, etcd.address, port));
  });
  after(async () => {
    await Promise.all([cluster.close(), etcd.stop()]);
    project.remove();
  });

  const run = (file: string): string => project.node(['--disable-warning=Coterie', file]).output;

  /** Runs a bundle as it is deployed: without node_modules. */
  function runAlone(file: string): string {
    const [modules, away] = [join(project.path, 'node_modules'), join(project.path, 'away')];
    renameSync(modules, away);
    try {
      return run(file);
    } finally {
      renameSync(away, modules);
    }
  }

  for (const [format, outfile] of everyNth(2, Object.entries({ cjs: 'out/service.cjs', esm: 'out/service.mjs' }))) {
    const build = (options = {}) =>
      tool('esbuild').buildSync({
        ...{ absWorkingDir: project.path, entryPoints: ['service.mjs'], bundle: true, platform: 'node' },
        ...{ format, outfile, ...options },
      });

    it(`an esbuild bundle (${format}) connects without configuration, and open() fails with the needed bundler setting`, () => {
      assert.deepEqual(build({ minify: true }).warnings, []);
      assert.match(runAlone(outfile), OPEN_REFUSED);
    });

    it(`an esbuild bundle (${format}) opens directories with the suggested bundler setting`, () => {
      build({ external: ['coterie'] });
      assert.equal(run(outfile), ALL_WORK);
    });
  }

  async function webpack(options = {}): Promise<void> {
    const stats = await promisify(tool('webpack'))({
      ...{ context: project.path, entry: './service.mjs', target: 'node', mode: 'production' },
      ...{ output: { path: join(project.path, 'dist') }, optimization: { minimize: false }, ...options },
    });
    assert.equal(stats.toString('errors-warnings'), 'webpack compiled successfully');
  }

  it('a webpack bundle works unconfigured if the package is installed, and otherwise can only connect', async () => {
    await webpack();
    assert.equal(run('dist/main.js'), ALL_WORK);
    assert.match(runAlone('dist/main.js'), OPEN_REFUSED);
  });

  it('a webpack bundle opens directories if the package is external', async () => {
    await webpack({ externals: { coterie: 'commonjs coterie' } });
    assert.equal(run('dist/main.js'), ALL_WORK);
  });

  it('without lmdb, opening a directory fails with the needed bundler setting', (t) => {
    const dependencies = join(project.path, 'node_modules/coterie/node_modules');
    renameSync(dependencies, `${dependencies}-away`);
    t.after(() => {
      rmSync(dependencies, { recursive: true, force: true });
      renameSync(`${dependencies}-away`, dependencies);
    });
    cpSync(`${dependencies}-away/croner`, join(dependencies, 'croner'), { recursive: true });
    const program = `
      const { open } = await import('coterie');
      for (const options of [{}, { name: 'a', cluster: { a: '127.0.0.1:${port}' } }])
        await open('traced', options).catch((error) => console.log(error.code));`;
    assert.equal(project.node(['--input-type=module', '-e', program]).output, 'bundled\nbundled\n');
  });

  it("the store's threads inherit neither the program's flags nor its preloaded modules", () => {
    const note = (name: string) =>
      `if (!process.getBuiltinModule('worker_threads').isMainThread) process.getBuiltinModule('fs').writeFileSync('preloaded', '${name}');`;
    for (const name of ['flag.cjs', 'flag.mjs', 'variable.cjs']) project.write(name, note(name));
    const flags = ['--disable-warning=Coterie', '--require=./flag.cjs', '--import=./flag.mjs', '--input-type=module'];
    const program = readFileSync(join(project.path, 'service.mjs'), 'utf8');
    const { output } = project.node([...flags, '-e', program], { NODE_OPTIONS: '--require=./variable.cjs' });
    assert.equal(output, ALL_WORK);
    assert.equal(existsSync(join(project.path, 'preloaded')), false);
  });

  it('a reloaded copy of the package explains how to reuse the open store, and can open it after a close', () => {
    const modules = join(project.path, 'node_modules');
    cpSync(join(modules, 'coterie'), join(modules, 'reloaded'), { recursive: true });
    const program = `
      const [first, second] = [await import('coterie'), await import('reloaded')];
      for (const options of [{}, { name: 'a', cluster: { a: '127.0.0.1:${port}' } }]) {
        const store = await first.open('reloaded-' + options.name, options);
        await store.put('key', 'kept');
        await second.open('./reloaded-' + options.name, options).catch((error) => console.log(error.code, error.message));
        await store.close();
        const again = await second.open('reloaded-' + options.name, options);
        console.log((await again.get('key')).valueText);
        await again.close();
      }`;
    project.write('reload.mjs', program);
    assert.match(run('reload.mjs'), /^(inUse .*this process.*globalThis.*\nkept\n){2}$/);
  });

  /** Source of the tests for Jest and Vitest. `timers` names the runner's object for fake timers. */
  const tests = (timers: string): string => `
    import { mkdtempSync } from 'node:fs';
    import { runInNewContext } from 'node:vm';
    import { connect, open } from 'coterie';
    const directory = () => mkdtempSync('data-') + '/new';
    const member = { name: 'a', cluster: { a: '127.0.0.1:${port}' } };
    afterEach(() => void ${timers}.useRealTimers());

    test.each([[':memory:', {}], [directory(), {}], [directory(), member]])('stores and watches in %s', async (path, options) => {
      const store = await open(path, options);
      await store.put(Buffer.from('key'), runInNewContext('new Uint8Array([104, 105])'));
      await store.put('large', 'x'.repeat(500000));
      expect((await store.get(new TextEncoder().encode('key'))).valueText).toBe('hi');
      for await (const change of store.watch('key', { revision: 1 })) if (change.kv.valueText === 'hi') break;
      await store.lock('lock', async () => {});
      if (path !== ':memory:') await expect(open(path, options)).rejects.toMatchObject({ code: 'inUse' });
      await store.close();
    }, 60000);

    test('finds its data again, and serves a client', async () => {
      const path = directory();
      const first = await open(path, member);
      const client = connect(member.cluster.a);
      await client.put('key', 'x'.repeat(500000));
      expect((await client.get('key')).value.length).toBe(500000);
      await client.status();
      await client.close();
      await first.close();
      const second = await open(path);
      expect((await second.get('key')).value.length).toBe(500000);
      await second.close();
    }, 60000);

    test('expires a lease from before the fake timers', async () => {
      const store = await open(':memory:');
      await store.put('key', '', { lease: await store.lease(60, { keepAlive: false }) });
      ${timers}.useFakeTimers();
      await ${timers}.advanceTimersByTimeAsync(62000);
      expect(await store.get('key')).toBe(null);
      await store.close();
    }, 60000);

    test.each(['before', 'after'])('follows fake timers installed %s open', async (moment) => {
      if (moment === 'before') ${timers}.useFakeTimers();
      const store = await open(':memory:');
      if (moment === 'after') ${timers}.useFakeTimers();
      const runs = { job: 0, cron: 0 };
      const workers = [
        store.queue('queue').work(async () => void runs.job++),
        await store.cron('cron', '* * * * *', async () => void runs.cron++),
      ];
      await store.queue('queue').add(1, { delayMs: 60000 });
      await store.put('key', '', { lease: await store.lease(60, { keepAlive: false }) });
      await ${timers}.advanceTimersByTimeAsync(59000);
      expect([runs.job, await store.count('key')]).toEqual([0, 1]);
      await ${timers}.advanceTimersByTimeAsync(3000);
      expect([runs.job, await store.count('key'), runs.cron > 0]).toEqual([1, 0, true]);
      for (const worker of workers) await worker.close();
      await store.close();
    }, 60000);`;

  it('simulate() under Jest fails with advice to use node --test', () => {
    project.write(
      'jest-sim.test.mjs',
      `import { simulate } from 'coterie/testing'; test('x', () => simulate({}, async () => {}));`,
    );
    const config = JSON.stringify({ transform: {}, testMatch: ['**/jest-sim.test.mjs'] });
    const { output } = project.node([
      '--experimental-vm-modules',
      'node_modules/jest/bin/jest.js',
      '-i',
      '--no-cache',
      '--config',
      config,
    ]);
    assert.match(output, /simulate\(\) cannot run under Jest.*node --test/);
  });

  it('stores work under Jest in its ESM mode', () => {
    project.write('jest.test.mjs', `import { jest } from '@jest/globals';${tests('jest')}`);
    const config = JSON.stringify({ transform: {}, testMatch: ['**/jest.test.mjs'] });
    const jest = ['--experimental-vm-modules', 'node_modules/jest/bin/jest.js', '-i', '--no-cache', '--config', config];
    const { status, output } = project.node(jest);
    assert.equal(status, 0, output);
    assert.match(output, /7 passed/);
    assert.doesNotMatch(output, /did not exit|torn down|native timer/);
  });

  it('stores work under Vitest', () => {
    project.write('vitest.test.mjs', `import { afterEach, expect, test, vi } from 'vitest';${tests('vi')}`);
    const { status, output } = project.node(['node_modules/vitest/vitest.mjs', 'run', 'vitest.test'], {
      NO_COLOR: '1',
    });
    assert.equal(status, 0, output);
    assert.match(output, /7 passed/);
  });

  // node-versions.long.test.ts also tests the simulator on each version.
  for (const { name, node, skip } of everyNth(2, NODES)) {
    describe(`simulations on ${name}`, { skip }, () => {
      before(() => {
        const directory = join(project.path, 'simulated');
        cpSync(join(import.meta.dirname, '../simulation/programs'), directory, { recursive: true });
        cpSync(join(import.meta.dirname, 'simulated/vitest.js'), join(directory, 'simulation.test.js'));
        project.write('simulated/package.json', '{ "type": "module" }');
      });

      it('simulations can pass and fail, and leave the process unchanged', () => {
        const { output } = project.node(['simulated/print-changes.js'], {}, node);
        assert.equal(output, 'passed: true\nfailed: simulationFailed, SyntaxError\n');
      });

      it('a simulation gives the same trace on every run', () => {
        const { output } = project.node(['simulated/print-traces.js', '--disturb', '2', '2', '2'], {}, node);
        assert.match(output, /^(2 \w{64}\n)\1\1$/);
      });

      for (const pool of sample(['forks', 'threads'], (each) => (each === 'forks') === (node === process.execPath))) {
        it(`simulations can pass and fail under Vitest, in its pool "${pool}"`, () => {
          const vitest = ['node_modules/vitest/vitest.mjs', 'run', 'simulation.test', `--pool=${pool}`];
          const { status, output } = project.node(vitest, { NO_COLOR: '1' }, node);
          assert.equal(status, 1, output);
          assert.match(output, /Tests +1 failed \| 8 passed/);
          assert.match(output, /SimulationError: seed 1, .*expected 'one' to be 'other'.*to reproduce: simulate/s);
          assert.doesNotMatch(output, /Unhandled|Warning/);
        });
      }
    });
  }
});
