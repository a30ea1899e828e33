// Guard: every round of CI includes this file.
/**
 * Installs the package from a tarball as the README says, with npm 12, and runs it on each supported Node. The other
 * toolchains and ways to install have their own files in this folder, which CI runs in rotation.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, cp, mkdir, readFile, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { NODES } from '../../support/nodes.ts';
import { ROOT } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { sample } from '../../support/seeds.ts';
import { toolchainSuite } from './toolchain.suite.ts';
import { STRICTEST, USUAL } from './toolchains.ts';
import {
  assertExampleRuns,
  environment,
  missingFiles,
  pathsInTarball,
  shell,
  VERSION,
  Workspace,
} from './workspace.ts';

/**
 * Limits of about twice the package's size, so that only an accident exceeds them: a packed `node_modules`, data
 * directory or build cache.
 */
const FILES_MAX = 5_000;
const UNPACKED_BYTES_MAX = 20_000_000;
/** A user and a group without an entry in /etc/passwd, as in many containers. */
const NON_ROOT = { uid: 54_321, gid: 54_321 };

const workspace = new Workspace();
const { directory } = workspace;
/** A project that has followed the README. The tests of the package share it. */
let project = '';
let tarball = '';
/** The paths in the tarball. */
let packed: readonly string[] = [];

before(async () => {
  ({ project, tarball } = await workspace.followReadme(USUAL));
  packed = await pathsInTarball(tarball);
});

toolchainSuite(workspace, STRICTEST);

describe('the tarball', () => {
  test('the tarball is small, and has neither sources nor source maps', async () => {
    assert.deepEqual(
      packed.filter((path) => /^src\/|\.map$|^dist\/.*(?<!\.d)\.ts$/.test(path)),
      [],
    );
    assert.ok(packed.length <= FILES_MAX, `${packed.length} files`);
    const unpackedBytes = Number(await shell(`tar -xzOf '${tarball}' | wc -c`, directory));
    assert.ok(unpackedBytes <= UNPACKED_BYTES_MAX, `${unpackedBytes} bytes`);
  });

  test('the tarball passes publint', async () => {
    const { publint } = await import('publint');
    const { messages } = await publint({ pack: { tarball: new Uint8Array(await readFile(tarball)).buffer } });
    // Only a checkout sets `coterie-source`. publint allows for that, except in a pattern, about which it warns.
    const unexpected = messages.filter(
      ({ type, path }) => type === 'error' || (type === 'warning' && path.at(-1) !== 'coterie-source'),
    );
    assert.deepEqual(unexpected, []);
  });
});

describe('the installed package', () => {
  test('the installed package has the files of the tarball, and no UI library', () => {
    assert.deepEqual(missingFiles(project, packed), []);
    assert.equal(existsSync(join(project, 'node_modules/preact')), false);
  });

  test('the installed package loads its native modules without their install scripts', {
    skip: STRICTEST.skip,
  }, async () => {
    const program =
      "require('koffi').load('libc.so.6'); require('lmdb'); require('msgpackr').isNativeAccelerationEnabled";
    assert.equal(await shell(`node -p "${program}"`, project, STRICTEST.path), 'true\n');
  });

  for (const { name, node, skip } of NODES) {
    const path = [dirname(node)];

    test(`the installed package runs the README's first example on ${name}`, { skip }, async () => {
      assert.equal(await shell('node --version', project, path), `${name.replace('Node ', 'v')}\n`);
      await assertExampleRuns(project, node);
    });

    test(`the installed package can be loaded with require() on ${name}`, { skip }, async () => {
      const program = "typeof require('coterie').open + ' ' + require('coterie/package.json').version";
      assert.equal(await shell(`node -p "${program}" 2>&1`, project, path), `function ${VERSION}\n`);
    });
  }

  // Unless SEEDS=wide, the commands run only on the oldest Node.
  for (const { name, node, skip } of sample(NODES, (_, index) => index === 0)) {
    const path = [dirname(node)];

    test(`the installed package runs 'npx coterie up' on ${name}`, { skip }, async (t) => {
      const [port] = await freePorts(2); // a member's peer port follows its client port
      const typed = ['coterie', 'up', '--nodes', '1', '--client-port', `${port}`, '--data', `up-${port}`];
      const up = spawn('npx', typed, {
        cwd: project,
        env: environment(path),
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
      await shell(`npx coterie put greeting hello ${endpoints}`, project, path);
      assert.match(await shell(`npx coterie get greeting ${endpoints}`, project, path), /hello/);
    });

    test(`the installed package checks a user's TypeScript module on ${name}`, { skip }, async () => {
      await cp(join(ROOT, 'examples/lock'), join(project, 'lock'), { recursive: true });
      assert.match(await shell('npx coterie check lock/naive.ts', project, path), /Every property holds/);
    });
  }
});

test('the smoke test passes without root, with a read-only home and a linked temporary folder', async () => {
  const cwd = project;
  const env = { PATH: '/usr/bin:/bin', HOME: join(directory, 'home'), TMPDIR: join(directory, 'tmp') };
  await mkdir(env.HOME, { mode: 0o555 });
  await symlink(cwd, env.TMPDIR);
  await chmod(directory, 0o755);
  await chmod(cwd, 0o1777);
  // The other user may be unable to enter this checkout.
  const node = join(directory, 'my node', 'node');
  await cp(process.execPath, node);
  const smokeTest = join(await workspace.checkout(), 'test/smoke/smoke.ts');
  const options = { cwd, env, ...(process.getuid?.() === 0 && NON_ROOT) };
  const { stdout } = await promisify(execFile)(node, [smokeTest], options);
  assert.match(stdout, /\bpass [1-9]/);
});

test('a clone has LF line endings, also with the default of Git for Windows', async () => {
  await shell(`git -c core.autocrlf=true clone -q '${await workspace.checkout()}' crlf`, directory);
  assert.doesNotMatch(await shell('git ls-files --eol', join(directory, 'crlf')), /^i\/lf +w\/crlf/m);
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
