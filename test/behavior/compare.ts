/**
 * Programs keep working: the API report shows that they still compile, and this shows that they still do the same. Each
 * of `programs.ts` runs on the working tree and on a release, with the server of the same version.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { type Commit, type Release, releaseIn, unpackRelease } from '../releases/archives.ts';
import { execute } from '../support/command.ts';
import { ROOT } from '../support/paths.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { DIFFERENCES } from './differences.ts';
import { MODES, type Mode, type Outcomes, PROGRAMS } from './programs.ts';

/** An outcome that differs is a failure only if the release gives the same one in this many further runs. */
const REPEATS = 3;

/** Starts what the programs use in this mode. `pid` is the process that runs the member, if it is another one. */
async function startStore(t: TestContext, { checkout, main }: Release, mode: Mode) {
  if (mode === 'connected') {
    const cluster = await TestCluster.start(1, [], main);
    return { target: cluster.nodes[0].client, pid: cluster.nodes[0].pid, stop: () => cluster.close() };
  }
  const target = temporaryDirectory(t);
  if (mode === 'embedded') return { target, pid: 0, stop: async () => {} };
  const owner = new Subprocess('owner').fork(join(import.meta.dirname, 'own-directory.ts'), [checkout, target]);
  await owner.ready();
  return { target, pid: owner.pid, stop: () => owner.kill() };
}

async function run(t: TestContext, release: Release, mode: Mode, names: string[]): Promise<Record<string, Outcomes>> {
  const { target, pid, stop } = await startStore(t, release, mode);
  const words = [join(import.meta.dirname, 'run-programs.ts'), release.checkout, mode, target, `${pid}`, ...names];
  const { code, stdout, stderr } = await execute(process.execPath, words).finally(stop);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout);
}

/** Returns the outcomes that the release gives every time, and the working tree does not. */
async function findChanged(given: Outcomes, now: Outcomes, runAgain: () => Promise<Outcomes>): Promise<Outcomes> {
  let changed = Object.entries(given).filter(([name, value]) => !isDeepStrictEqual(value, now[name]));
  for (let count = 0; count < REPEATS && changed.length > 0; count += 1) {
    const again = await runAgain();
    changed = changed.filter(([name, value]) => isDeepStrictEqual(value, again[name]));
  }
  return Object.fromEntries(changed);
}

export function testPrograms(version: string, commit: Commit): void {
  const names = Object.keys(PROGRAMS);
  for (const mode of MODES) {
    test(`programs behave as on ${version}: ${mode}`, async (t) => {
      const current = await run(t, await releaseIn(ROOT), mode, names);
      const release = await unpackRelease(commit);
      const released = await run(t, release, mode, names);
      for (const name of names) {
        await t.test(name, async () => {
          const now = current[name];
          const differences = DIFFERENCES.filter((each) => each.program === name && each.modes.includes(mode));
          const intended: Outcomes = Object.assign({}, ...differences.map((each) => each.now));
          assert.deepEqual(now, { ...now, ...intended }, 'an intended difference must hold');
          const others = Object.entries(released[name]).filter(([outcome]) => !(outcome in intended));
          const runAgain = async () => (await run(t, release, mode, [name]))[name];
          assert.deepEqual(now, { ...now, ...(await findChanged(Object.fromEntries(others), now, runAgain)) });
        });
      }
    });
  }
}
