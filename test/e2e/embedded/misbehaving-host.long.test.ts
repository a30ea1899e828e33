// Guard: every round of CI includes this file.
/**
 * Runs a program repeatedly on one data directory. Each run misbehaves in random ways under a write load, and
 * terminates in a random way. The next run must find every acknowledged write.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from '../../../src/exports/coterie.ts';
import { Random } from '../../../src/kernel/random.ts';
import { seedCount } from '../../support/seeds.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { contentOf, listFiles, nameOfWrite, type Plan } from './misbehaving-host.ts';

const PROGRAM = join(import.meta.dirname, 'misbehaving-host.fixture.ts');
const MISBEHAVIORS = ['changeDirectory', 'replaceLink', 'fillThreadPool', 'useAllDescriptors', 'deleteLockFiles'];
/** Expected exit code for each way in which the program terminates. */
const ENDINGS = {
  close: 0,
  naturalEnd: 0,
  exit: 0,
  uncaughtError: 1,
  SIGTERM: null,
  SIGKILL: null,
  replaceDirectory: 0,
};
const SHORT_TTL_MS = 1_000;

/**
 * Creates a release directory, a symlink to it, and a decoy store under the same relative names, which must stay
 * untouched.
 */
async function prepare(root: string): Promise<void> {
  await using decoy = await open(join(root, 'decoy', '.data'));
  await decoy.put('decoy', '');
  symlinkSync('.', join(root, 'decoy', 'current'));
  mkdirSync(join(root, 'release'));
  symlinkSync('release', join(root, 'current'));
  execFileSync('mkfifo', [join(root, 'fifo')]);
}

/**
 * Writes through a second process that shares the directory, which must take over when the program exits. Returns the
 * acknowledged keys.
 */
async function shareUntilEnd(directory: string, host: Subprocess, round: number): Promise<string[]> {
  await using store = await open(directory, { shared: true, timeoutMs: 600_000 });
  host.child.stdin.end();
  const keys = [];
  for (let isLast = false; !isLast; await sleep(20)) {
    isLast = !host.isRunning;
    const key = nameOfWrite(`client${round}`, keys.length);
    await store.put(key, contentOf(key));
    keys.push(key);
  }
  return keys;
}

async function run(root: string, plan: Plan, hasClient: boolean): Promise<{ found: string[]; acknowledged: string[] }> {
  writeFileSync(plan.outputFile, '');
  const lines = () => readFileSync(plan.outputFile, 'utf8').split('\n');
  await using host = new Subprocess('the program');
  const command = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', process.execPath, PROGRAM, JSON.stringify(plan)];
  host.spawn('sh', command, { cwd: root, stdio: 'pipe', env: { ...process.env, UV_THREADPOOL_SIZE: '4' } });
  await host.during(eventually(() => lines().includes('open'), 'the store to open'));
  if (!hasClient) host.child.stdin.end();
  const shared = hasClient ? shareUntilEnd(join(root, 'release', '.data'), host, plan.round) : [];
  const [clientKeys] = await Promise.all([shared, eventually(() => !host.isRunning, 'the program to end')]);
  assert.equal(await host.ended, ENDINGS[plan.ending], host.complaints);
  if (plan.ending === 'uncaughtError') assert.match(host.complaints, /a bug of the application/);
  if (plan.ending.startsWith('SIG')) assert.equal(host.child.signalCode, plan.ending);
  const keysAfter = (word: string) => lines().flatMap((line) => (line.startsWith(word) ? line.slice(word.length) : []));
  return { found: keysAfter('found '), acknowledged: [...keysAfter('acknowledged '), ...clientKeys] };
}

function assertNoneLost(acknowledged: readonly string[], found: ReadonlySet<string>): void {
  const lost = acknowledged.filter((key) => !found.has(key));
  assert.deepEqual(lost, [], `${lost.length} of ${acknowledged.length} acknowledged writes are lost`);
}

for (let seed = 1; seed <= seedCount(1, 20); seed += 1) {
  test(`an embedded store keeps every acknowledged write in a program that misbehaves (seed ${seed})`, async (t) => {
    const [random, root] = [new Random(seed), temporaryDirectory(t)];
    await prepare(root);
    const decoyFiles = listFiles(join(root, 'decoy', '.data'));
    // Cover every kind of termination, and every misbehavior with both a plain and a shared store.
    const endings = random.shuffle(Object.keys(ENDINGS));
    const unused = [random.shuffle([...MISBEHAVIORS]), random.shuffle([...MISBEHAVIORS])];
    const acknowledged = [];
    for (const [round, ending] of endings.entries()) {
      const kind = (seed + round) % 2;
      const plan: Plan = {
        round,
        isShared: kind === 1,
        outputFile: join(root, 'output'),
        startsElsewhere: random.chance(0.5),
        misbehaviors: unused[kind].splice(0, 2),
        lastWrites: 1 + random.integer(100),
        ending,
        shortTtlMs: SHORT_TTL_MS,
      };
      // A second client would keep writing to the replacement store, or keep the closed store open.
      const hasClient = plan.isShared && ending !== 'replaceDirectory' && ending !== 'close';
      const outcome = await run(root, plan, hasClient).catch((cause) => {
        throw new Error(`${JSON.stringify(plan)}: ${cause.message}`, { cause });
      });
      assertNoneLost(acknowledged, new Set(outcome.found));
      assert.ok(!outcome.found.includes('short-lived'), 'a key has outlived its TTL');
      assert.ok(outcome.acknowledged.length >= plan.lastWrites);
      acknowledged.push(...outcome.acknowledged);
      if (ending === 'close') await sleep(2 * SHORT_TTL_MS);
    }

    await using store = await open(join(root, 'release', '.data'));
    const found = new Set();
    for await (const { keyText, value } of store.range({ prefix: 'write/' }))
      if (contentOf(keyText).equals(value)) found.add(keyText);
    assertNoneLost(acknowledged, found);
    assert.equal(await store.get('short-lived'), null);
    assert.deepEqual(listFiles(join(root, 'decoy', '.data')), decoyFiles);
  });
}
