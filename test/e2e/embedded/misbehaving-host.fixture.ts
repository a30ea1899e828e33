/**
 * A program that misbehaves while its embedded store takes writes. It runs in a folder that misbehaving-host.long.test.ts
 * has prepared, and prints `found KEY` for each intact key at its start, and `acknowledged KEY` for each write.
 *
 *     misbehaving-host.fixture.ts PLAN_AS_JSON
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from '../../../src/exports/coterie.ts';
import { eventually } from '../../support/until.ts';
import { contentOf, listFiles, nameOfWrite, type Plan } from './misbehaving-host.ts';

/** About 5 MB, which take several flushes. */
const WRITES_PER_STEP = 200;
const WRITERS = 4;
const POOL_THREADS = 4;

const plan: Plan = JSON.parse(process.argv[2]);
const root = process.cwd();
const [data, decoy] = [join(root, 'release', '.data'), join(root, 'decoy', '.data')];
// A full pipe would make `writeSync` fail, and any other way of printing would lose lines at an abrupt end.
const output = fs.openSync(plan.outputFile, 'a');
const print = (line: string) => fs.writeSync(output, `${line}\n`);

const opening = open('./current/.data', { shared: plan.isShared, memory: '64MiB', timeoutMs: 600_000 });
process.chdir(plan.startsElsewhere ? 'decoy' : '.');
const store = await opening;
for await (const { keyText, value } of store.range({ prefix: 'write/' }))
  if (contentOf(keyText).equals(value)) print(`found ${keyText}`);
if (await store.get('short-lived')) print('found short-lived');
print('open');

let [started, acknowledged, isWriting] = [0, 0, true];
const writers = Array.from({ length: WRITERS }, async () => {
  while (isWriting) {
    const key = nameOfWrite(`host${plan.round}`, started++);
    // A key with a TTL of a day must survive, however long the store counts as closed.
    await store.put(key, contentOf(key), started % 10 === 0 ? { ttlMs: 86_400_000 } : {});
    print(`acknowledged ${key}`);
    acknowledged += 1;
  }
});

async function moreWrites(count: number, isDone = () => false): Promise<void> {
  for (const target = acknowledged + count; acknowledged < target && !isDone();) await sleep(1);
}

async function stopWriting(): Promise<void> {
  isWriting = false;
  await Promise.all(writers);
}

function pointLinkAt(folder: string): void {
  fs.symlinkSync(folder, join(root, 'next'));
  fs.renameSync(join(root, 'next'), join(root, 'current'));
}

const MISBEHAVIORS = {
  async changeDirectory() {
    process.chdir(join(root, 'decoy'));
    await moreWrites(WRITES_PER_STEP);
  },
  async replaceLink() {
    pointLinkAt('decoy');
    await moreWrites(WRITES_PER_STEP);
    pointLinkAt('release');
  },
  async fillThreadPool() {
    const fifo = join(root, 'fifo');
    const readers = Array.from({ length: POOL_THREADS }, () => fs.promises.open(fifo, 'r'));
    await moreWrites(2 * WRITES_PER_STEP);
    const writer = fs.openSync(fifo, 'w');
    for (const reader of readers) await (await reader).close();
    fs.closeSync(writer);
  },
  async useAllDescriptors() {
    let isNamed = false;
    process.on('warning', ({ code }) => {
      isNamed ||= code === 'outOfDescriptors';
    });
    const descriptors = [];
    // The store closes files meanwhile, so exhaust the freed file descriptors too.
    const takeAll = (): boolean => {
      assert.throws(() => {
        for (;;) descriptors.push(fs.openSync('/dev/null', 'r'));
      }, /EMFILE/);
      return isNamed;
    };
    await moreWrites(4 * WRITES_PER_STEP, takeAll);
    for (const descriptor of descriptors) fs.closeSync(descriptor);
    await moreWrites(WRITERS + 1);
  },
  async deleteLockFiles() {
    for (const name of fs.readdirSync(data)) if (/^(claim|lock)-/.test(name)) fs.rmSync(join(data, name));
    await moreWrites(WRITES_PER_STEP);
  },
};

const ENDINGS = {
  async close() {
    await stopWriting();
    await store.put('short-lived', '', { ttlMs: plan.shortTtlMs });
    await store.close();
  },
  async naturalEnd() {
    await stopWriting();
  },
  exit: () => process.exit(0),
  uncaughtError: () => assert.fail('a bug of the application'),
  SIGTERM: () => process.kill(process.pid, 'SIGTERM'),
  SIGKILL: () => process.kill(process.pid, 'SIGKILL'),
  /** Replaces this store's directory with another store's, while the last flush may still be running. */
  async replaceDirectory() {
    await stopWriting();
    fs.cpSync(decoy, `${data}.new`, { recursive: true });
    fs.renameSync(data, `${data}.old`);
    fs.renameSync(`${data}.new`, data);
    if (plan.isShared) {
      const isReconnected = async () => (await store.put('scratch', '').then(() => store.get('decoy'))) !== null;
      await eventually(() => isReconnected().catch(() => false), 'a write to the new store');
      await store.close();
    } else {
      const before = listFiles(data);
      await assert.rejects(async () => {
        for (;;) await store.put('scratch', '');
      }, /was deleted, moved or replaced/);
      await assert.rejects(store.put('scratch', ''), /was deleted, moved or replaced/);
      await store.close();
      assert.deepEqual(listFiles(data), before);
    }
    fs.rmSync(data, { recursive: true });
    fs.renameSync(`${data}.old`, data);
  },
};

// Wait until stdin closes, so that the test can open the store first.
await once(process.stdin.resume(), 'end');
for (const name of plan.misbehaviors) await MISBEHAVIORS[name]();
await moreWrites(plan.lastWrites);
await ENDINGS[plan.ending]();
