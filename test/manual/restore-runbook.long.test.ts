// Needs its own process: the commands run in this process, in a working directory of their own.
/** Follows the pages on continuous backups and restores. Only the bucket and the time are replaced. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { delimiter, join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { z } from 'zod';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../src/exports/coterie.ts';
import { patternOf } from '../support/page.ts';
import { MAIN, ROOT } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually } from '../support/until.ts';
import { codeOf, stepsOf } from './pages.ts';

const GUIDE = 'docs/operations/backups.md';
const RUNBOOK = 'docs/operations/restore.md';
const [DISK_DIED, MOVE_ASIDE, BAD_DEPLOY, BESIDE] = stepsOf(RUNBOOK);
const User = z.object({ email: z.string() });
const indexes = { email: { fields: ['email'], unique: true } };

after(() => process.chdir(ROOT));
const root = temporaryDirectory();
const destination = join(root, 'bucket');
process.chdir(root);

const usersOf = (store, tenant) => store.namespace(`tenants/${tenant}/`).collection('users/', User, { indexes });
const mailOf = (store, tenant) => store.namespace(`tenants/${tenant}/`).queue('mail');
const openShop = () => open('./.data', { shared: true, backup: { to: destination, keep: '7d', intervalMs: 20 } });

async function follow({ words: [program, ...words], shown }, time) {
  if (program === 'mv') return renameSync(...words);
  const replace = (text) => text.replaceAll('s3://bucket/shop', destination).replace('2027-03-01T14:05:00Z', time);
  const { stdout, stderr } = await runRecorded(words.map(replace));
  assert.match(`\n${stdout}`, patternOf(`\n${replace(shown)}`), stderr);
}

/** Returns a time after the uploader has uploaded every change so far, and before any later one. */
async function markTime(store) {
  const { revision } = await store.status();
  await eventually(async () => (await store.status()).backup?.revision >= revision, 'the upload');
  const time = new Date().toISOString();
  await delay(5);
  return time;
}

async function contents(store, prefix = '') {
  const keys = await Array.fromAsync(store.range({ prefix }));
  // A restore changes lease ids, so each lease is named by its first key.
  const firstKeyOf = (id) => (id === 0n ? null : keys.find(({ lease }) => lease === id).keyText);
  return Object.fromEntries(keys.map(({ keyText, valueText, lease }) => [keyText, [valueText, firstKeyOf(lease)]]));
}

async function damage(store, tenant) {
  const users = usersOf(store, tenant);
  await users.delete('ada');
  await users.put('eve', { email: 'ada@example.com' });
  await users.put('bob', { email: 'wrong@example.com' });
  await mailOf(store, tenant).add('wrong');
}

async function runJobs(queue, count) {
  const values = [];
  const worker = queue.work((job) => void values.push(job.value));
  await eventually(() => values.length === count, 'the jobs');
  await worker.close();
  return values;
}

test('the runbook recovers from a dead disk and from a bad deploy, and restores one tenant', async ({ signal }) => {
  let store = await openShop();
  try {
    for (const tenant of ['acme', 'acme2']) {
      await usersOf(store, tenant).put('ada', { email: 'ada@example.com' });
      await usersOf(store, tenant).put('bob', { email: 'bob@example.com' }, { ttlMs: 86_400_000 });
      for (const id of ['c', 'a', 'b']) await mailOf(store, tenant).add(id, { id, group: 'ordered' });
    }
    await markTime(store);
    const good = await contents(store);
    await store.close();
    for (const step of stepsOf(GUIDE)) await follow(step);

    rmSync('.data', { recursive: true });
    await assert.rejects(openShop(), /coterie restore/);
    await follow(DISK_DIED);
    store = await openShop();
    assert.deepEqual(await contents(store), good);

    const beforeDeploy = await markTime(store);
    await runJobs(mailOf(store, 'acme'), 3);
    await damage(store, 'acme');
    await store.close();
    for (const step of [MOVE_ASIDE, BAD_DEPLOY]) await follow(step, beforeDeploy);
    store = await openShop();
    assert.deepEqual(await contents(store), good);

    // At that moment a job is running, and the worker holds a lock.
    const release = Promise.withResolvers();
    const worker = mailOf(store, 'acme').work(() => release.promise);
    await eventually(async () => (await mailOf(store, 'acme').counts()).active === 1, 'a job to start');
    const lock = await store.namespace('tenants/acme/').lock('report');
    const users = await contents(store, 'tenants/acme/users/');
    const beforeMistake = await markTime(store);
    release.resolve();
    await Promise.all([worker.close(), lock.release()]);
    for (const tenant of ['acme', 'acme2']) await damage(store, tenant);
    const others = await Array.fromAsync(store.range({ prefix: 'tenants/acme2/' }));
    await follow(BESIDE, beforeMistake);
    const script = codeOf(RUNBOOK, 'js').replace(
      "'coterie'",
      JSON.stringify(import.meta.resolve('../../src/exports/coterie.ts')),
    );
    writeFileSync('coterie', `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`, { mode: 0o755 });
    const env = { ...process.env, PATH: `${root}${delimiter}${process.env.PATH}` };
    const { stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script], {
      env,
      signal,
    });
    assert.equal(stderr, '');
    assert.deepEqual(await Array.fromAsync(store.range({ prefix: 'tenants/acme2/' })), others);
    assert.deepEqual(await contents(store, 'tenants/acme/users/'), users);
    const { lease } = await store.get('tenants/acme/users/bob');
    const left = await runRecorded(['lease', 'ttl', lease.toString(16), '--data', './.data', '--json']);
    const { ttlSeconds } = JSON.parse(left.stdout);
    assert(ttlSeconds > 86_000 && ttlSeconds < 1.2 * 86_400, `${ttlSeconds} s are left`);
    const verified = await runRecorded('collection verify users/ --namespace tenants/acme/ --data ./.data'.split(' '));
    assert.deepEqual([verified.code, verified.stdout], [0, 'email: 2 entries, no faults\n']);
    const again = await store.namespace('tenants/acme/').lock('report', { ifAvailable: true });
    assert.notEqual(again, null);
    await again.release();
    assert.deepEqual(await runJobs(mailOf(store, 'acme'), 3), ['c', 'a', 'b']);
    assert.equal((await store.status()).backup.error, null);
  } finally {
    await store.close();
  }
});

test('the undo of an entry keeps its index right, and refuses a duplicate', async () => {
  const undo = new Function(`return ${stripTypeScriptTypes(codeOf(RUNBOOK, 'ts'))}`)();
  await using store = await open(':memory:');
  const users = usersOf(store, 'acme');
  for (const name of ['ada', 'bob']) await users.put(name, { email: `${name}@example.com` });
  const { revision } = await store.status();
  await damage(store, 'acme');
  await assert.rejects(undo(users, 'ada', revision), /unique/);
  for (const key of ['eve', 'ada', 'bob']) await undo(users, key, revision);
  const indexed = await Array.fromAsync(users.index('email').list(), ({ key, value }) => [key, value.email]);
  assert.deepEqual(indexed, [
    ['ada', 'ada@example.com'],
    ['bob', 'bob@example.com'],
  ]);
});
