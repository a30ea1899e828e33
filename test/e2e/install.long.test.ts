/** Installs the package with npm as users do, from git and from the tarball, and runs it on each supported Node. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, cp, mkdir, mkdtemp, readdir, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { REUSE_BUILD } from '../built.ts';
import { IS_WIDE } from '../seeds.ts';
import { ROOT } from '../support/paths.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { NODES } from './nodes.ts';
import { freePorts } from './ports.ts';
import { readmeExample } from './readme-example.ts';
import { CHROMIUM, skip as skipBrowser, startStudio } from './studio-process.ts';

const { version } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8'));
/** About twice the package, so that only an accident fails: a packed `node_modules`, data directory or build cache. */
const FILES_MAX = 5_000;
const UNPACKED_BYTES_MAX = 20_000_000;
/** A user and a group without an entry in /etc/passwd, as in many containers. */
const NON_ROOT = { uid: 54_321, gid: 54_321 };
const NOT_COPIED = /^(?:\.git|\.tmp|\.data|dist|\.?coterie-data|node_modules)$/;

/** Returns a user's environment: without what `npm test` has set, and with the machine's own Node unless one is given. */
function environment(node?: string): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) =>
      !/^(?:NODE_OPTIONS|NODE_TEST_CONTEXT|npm_(?:package|lifecycle|command|config_local_prefix).*)$/.test(name),
  );
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((each) => !each.includes('node_modules'));
  const PATH = [...(node === undefined ? [] : [dirname(node)]), ...path].join(delimiter);
  return { ...Object.fromEntries(inherited), PATH, npm_config_prefer_offline: 'true' };
}

async function shell(line: string, cwd: string, node?: string): Promise<string> {
  const { stdout } = await promisify(execFile)('sh', ['-c', line], { cwd, env: environment(node), maxBuffer: 1e7 });
  return stdout;
}

let directory = '';
let checkout = '';
let tarball = '';
let packed: { readonly files: readonly { readonly path: string }[]; readonly unpackedSize: number };

before(async () => {
  directory = await realpath(await mkdtemp(join(tmpdir(), 'coterie-install-')));
  checkout = join(directory, 'checkout');
  for (const name of (await readdir(ROOT)).filter((each) => !NOT_COPIED.test(each))) {
    const filter = (path: string): boolean => !path.endsWith('node_modules');
    await cp(join(ROOT, name), join(checkout, name), { recursive: true, filter });
  }
  const commit = 'git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm test';
  await shell(`git init -q && git add . && ${commit}`, checkout);
  // npm installs from git by packing a clone, so outside the hunt one tarball serves as both sources.
  const [source, cwd] = IS_WIDE ? ['.', checkout] : [`git+${pathToFileURL(checkout)}`, directory];
  // The clone installs the build's tools and starts its script, which finds the build of these same sources.
  const env = { ...environment(), ...REUSE_BUILD, NODE_ENV: 'production' };
  const pack = ['pack', '--silent', '--json', source];
  [packed] = JSON.parse((await promisify(execFile)('npm', pack, { cwd, env, maxBuffer: 1e7 })).stdout);
  tarball = join(cwd, `coterie-${version}.tgz`);
});
after(() => rm(directory, { recursive: true }));

const projects = new Map<string, Promise<string>>();

/** Returns a project that has installed the package from `source`. All tests of one source share it. */
function projectWith(source: string): Promise<string> {
  const project = projects.get(source) ?? install(source);
  projects.set(source, project);
  return project;
}

async function install(source: string): Promise<string> {
  const project = join(directory, `from ${source}`);
  await mkdir(project);
  await writeFile(join(project, 'package.json'), '{}');
  // An install from git has to build, even where development dependencies are omitted.
  const fromGit = `NODE_ENV=production npm install --omit=dev 'git+${pathToFileURL(checkout)}'`;
  await shell(source === 'git' ? fromGit : `npm install '${tarball}'`, project);
  return project;
}

describe('the tarball', () => {
  test('is small, and has neither sources nor source maps', () => {
    assert.deepEqual(
      packed.files.filter(({ path }) => /^src\/|\.map$|^dist\/.*(?<!\.d)\.ts$/.test(path)),
      [],
    );
    assert.ok(packed.files.length <= FILES_MAX, `${packed.files.length} files`);
    assert.ok(packed.unpackedSize <= UNPACKED_BYTES_MAX, `${packed.unpackedSize} bytes`);
  });

  test('passes publint', async () => {
    const { publint } = await import('publint');
    const { messages } = await publint({ pack: { tarball: new Uint8Array(await readFile(tarball)).buffer } });
    // Only a checkout sets `coterie-source`. publint allows for that, except in a pattern, about which it warns.
    const unexpected = messages.filter(
      ({ type, path }) => type === 'error' || (type === 'warning' && path.at(-1) !== 'coterie-source'),
    );
    assert.deepEqual(unexpected, []);
  });

  test('passes arethetypeswrong', async () => {
    // The tool does not expand patterns, so one protocol stands for all.
    const flags = `--profile esm-only ${IS_WIDE ? '--include-entrypoints' : '--entrypoints .'} protocols/gossip`;
    await shell(`node_modules/.bin/attw '${tarball}' ${flags}`, ROOT, process.execPath);
  });
});

for (const source of IS_WIDE ? ['git', 'tarball'] : ['tarball']) {
  describe(`installed from ${source}`, () => {
    let project = '';
    before(async () => {
      project = await projectWith(source);
    });

    test('has the files of the tarball, and no UI library', () => {
      assert.deepEqual(
        packed.files.filter(({ path }) => !existsSync(join(project, 'node_modules/coterie', path))),
        [],
      );
      assert.equal(existsSync(join(project, 'node_modules/preact')), false);
    });

    for (const { name, node, skip } of NODES) {
      test(`runs the README's first example on ${name}`, { skip }, async () => {
        assert.equal(await shell('node --version', project, node), `${name.replace('Node ', 'v')}\n`);
        const { program, shown } = await readmeExample();
        await writeFile(join(project, 'example.mjs'), program);
        assert.equal(await shell('node example.mjs 2>&1', project, node), shown);
      });

      test(`can be required on ${name}`, { skip }, async () => {
        const program = "typeof require('coterie').open + ' ' + require('coterie/package.json').version";
        assert.equal(await shell(`node -p "${program}" 2>&1`, project, node), `function ${version}\n`);
      });

      test(`runs 'npx coterie up' on ${name}`, { skip }, async (t) => {
        const [port] = await freePorts(2); // a member's peer port follows its client port
        const typed = ['coterie', 'up', '--nodes', '1', '--client-port', `${port}`, '--data', `up-${port}`];
        const up = spawn('npx', typed, {
          cwd: project,
          env: environment(node),
          detached: true,
          stdio: ['ignore', 'pipe', 'inherit'],
        });
        const closed = once(up, 'close');
        t.after(async () => {
          if (up.pid !== undefined && up.exitCode === null) process.kill(-up.pid, 'SIGINT'); // as Ctrl-C does
          await closed;
        });
        for await (const line of createInterface({ input: up.stdout })) if (line.includes(`:${port}`)) break;
        up.stdout.resume();
        const endpoints = `--endpoints 127.0.0.1:${port}`;
        await shell(`npx coterie put greeting hello ${endpoints}`, project, node);
        assert.match(await shell(`npx coterie get greeting ${endpoints}`, project, node), /hello/);
      });

      test(`checks a user's TypeScript module on ${name}`, { skip }, async () => {
        await cp(join(ROOT, 'examples/lock'), join(project, 'lock'), { recursive: true });
        assert.match(await shell('npx coterie check lock/naive.ts', project, node), /Every property holds/);
      });
    }
  });
}

test('the smoke test passes without root, with a read-only home and a linked temporary folder', async () => {
  const cwd = await projectWith('tarball');
  const env = { PATH: '/usr/bin:/bin', HOME: join(directory, 'home'), TMPDIR: join(directory, 'tmp') };
  await mkdir(env.HOME, { mode: 0o555 });
  await symlink(cwd, env.TMPDIR);
  await chmod(directory, 0o755);
  await chmod(cwd, 0o1777);
  // The other user may be unable to enter this checkout.
  const node = join(directory, 'my node');
  await cp(process.execPath, node);
  const options = { cwd, env, ...(process.getuid?.() === 0 && NON_ROOT) };
  const { stdout } = await promisify(execFile)(node, [join(checkout, 'test/smoke/smoke.ts')], options);
  assert.match(stdout, /\bpass [1-9]/);
});

test('a clone has LF line endings, also with the default of Git for Windows', async () => {
  await shell(`git -c core.autocrlf=true clone -q '${checkout}' crlf`, directory);
  assert.doesNotMatch(await shell('git ls-files --eol', join(directory, 'crlf')), /^i\/lf +w\/crlf/m);
});

test("the installed studio runs a user's module, its workers and the questions", { skip: skipBrowser }, async (t) => {
  const cwd = await projectWith('tarball');
  await cp(join(ROOT, 'examples/lock'), join(cwd, 'lock'), { recursive: true });
  await writeFile(join(cwd, 'mine.ts'), "import 'coterie/protocols/bully';\nexport * from './lock/naive.ts';\n");
  const main = join(cwd, 'node_modules/coterie/bin/coterie.cjs');
  const address = await startStudio(t, ['mine.ts'], { cwd, main });
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);

  await page.goto(address);
  await page.getByRole('button', { name: 'Check from here' }).click();
  await page
    .locator('.notice')
    .getByText(/is violated|No violation/)
    .waitFor();

  await page.goto(new URL('.', address).href);
  await page.getByRole('button', { name: 'Crash the leader' }).waitFor();
  await page.getByRole('link', { name: 'Lessons', exact: true }).click();
  await page.getByRole('link', { name: 'bully', exact: true }).click();
  await page.locator('.map [data-message]').first().click();
  assert.match((await page.locator('.steps [aria-current]').textContent()) ?? '', /from n\d/);
  // The built code has neither types nor comments, but the source panel has both.
  await page.locator('.source .handler').first().waitFor();
  await page.locator('.source li', { hasText: 'override onMessage(from: Address' }).first().waitFor();
  await page.locator('.source .comment').first().waitFor();

  await page.goto(new URL('questions.html', address).href);
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: '1', exact: true }).waitFor();
  await page.getByLabel('Call semantics').selectOption('at least once');
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: '100 new' }).waitFor();
});

test('a fresh clone runs the studio in one command, and builds nothing', async () => {
  const clone = join(directory, 'clone');
  await shell(`git clone -q '${checkout}' '${clone}'`, directory);
  await shell('npm run -s coterie -- studio --out site', clone);
  assert.ok(existsSync(join(clone, 'site/src/kernel/library.bundle.js')));
  assert.equal(existsSync(join(clone, 'dist')), false);
  assert.equal(existsSync(join(clone, 'node_modules/typescript')), false);
});

test("a SIGTERM to 'npm start' stops the server before npm ends", async () => {
  const [client, peer] = await freePorts(2);
  const flags = [`--data=${join(directory, 'started')}`, `--client=127.0.0.1:${client}`, `--peer=127.0.0.1:${peer}`];
  const npm = spawn('npm', ['start', '-s', '--', ...flags], {
    cwd: ROOT,
    env: environment(),
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const exited = once(npm, 'exit');
  const [line] = await once(createInterface({ input: npm.stdout }), 'line');
  const pid = Number(/pid (\d+)/.exec(line)?.[1]);
  npm.kill('SIGTERM');
  await exited;
  assert.throws(() => process.kill(pid), { code: 'ESRCH' });
});
