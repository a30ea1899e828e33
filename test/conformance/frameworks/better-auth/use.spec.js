/** What Better Auth's own suites leave out: size, concurrency and failures. */
import { once } from 'node:events';
import { join } from 'node:path';
import { isUniqueViolation } from '@better-auth/core/db/internal';
import { organization, siwe, username } from 'better-auth/plugins';
import { expect, onTestFinished, test } from 'vitest';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { IS_SERVER, startBackend } from '../backend.js';
import { addJob } from '../examples/better-auth/adapter.ts';
import { testReadme } from '../readme.js';
import { createAuth, PASSWORD, signUp, signUpAtOnce } from './app.js';

const { store: root, endpoint } = await startBackend();
const ADDRESSES = ['a', 'b', 'c', 'd', 'e'].map((name) => `${name}@example.com`);

async function setUp(options) {
  const store = root.namespace(`${crypto.randomUUID()}/`);
  const auth = createAuth(store, options);
  return { store, auth, adapter: (await auth.$context).adapter };
}

const where = (fields) => Object.entries(fields).map(([field, value]) => ({ field, value }));
const newUser = (name) => ({ model: 'user', data: { name, email: `${name}@example.com` } });
const userNames = async (adapter) => (await adapter.findMany({ model: 'user' })).map(({ name }) => name).sort();

async function createOrganization({ auth, adapter }, slug, members) {
  const { user, headers } = await signUp(auth, `${slug}@example.com`);
  const { id } = await auth.api.createOrganization({ body: { name: slug, slug }, headers });
  const member = () => ({ organizationId: id, userId: crypto.randomUUID(), role: 'member', createdAt: new Date() });
  for (let count = 1; count < members; count += 500) {
    const batch = Array.from({ length: Math.min(500, members - count) }, member);
    await adapter.transaction((trx) => Promise.all(batch.map((data) => trx.create({ model: 'member', data }))));
  }
  return { id, user, headers };
}

/** Returns the keys that contain `text` in their name or their value. */
async function keysWith(store, text) {
  const all = await Array.fromAsync(store.range({ prefix: '' }));
  return all.filter(({ keyText, valueText }) => (keyText + valueText).includes(text)).map(({ keyText }) => keyText);
}

test('an organization of 5,000 members is deleted in one revision, with its teams, and no index key stays', async () => {
  const app = await setUp();
  const { store, auth, adapter } = app;
  const other = await createOrganization(app, 'other', 3);
  const keysBefore = await store.count({ prefix: 'auth/_coterie/index/tables%2Fmember' });
  const { id, headers } = await createOrganization(app, 'large', 5_000);
  await auth.api.createInvitation({ body: { email: 'new@example.com', role: 'member', organizationId: id }, headers });
  expect(await adapter.count({ model: 'member', where: where({ organizationId: id }) })).toBe(5_000);
  const { revision } = await store.put('start', '');

  await auth.api.deleteOrganization({ body: { organizationId: id }, headers });

  await store.put('auth/tables/~end', '');
  const deletes = [];
  for await (const change of store.watch({ prefix: 'auth/tables/' }, { revision })) {
    if (change.keyText.endsWith('~end')) break;
    if (change.kv === null) deletes.push(change);
  }
  const tables = Object.groupBy(deletes, ({ keyText }) => keyText.split('/')[2]);
  const counts = Object.fromEntries(Object.entries(tables).map(([table, { length }]) => [table, length]));
  expect(counts).toEqual({ member: 5_000, organization: 1, invitation: 1, team: 1, teamMember: 1 });
  expect(new Set(deletes.map((change) => change.revision)).size).toBe(1);
  expect(await keysWith(store, id)).toEqual([]);
  expect(await store.count({ prefix: 'auth/_coterie/index/tables%2Fmember' })).toBe(keysBefore);
  expect(await adapter.count({ model: 'member', where: where({ organizationId: other.id }) })).toBe(3);
});

test('a large delete that is rolled back changes nothing, and the transaction sees it until then', async () => {
  const app = await setUp();
  const { id } = await createOrganization(app, 'large', 300);
  const members = { model: 'member', where: where({ organizationId: id }) };
  const keys = await keysWith(app.store, id);
  const deleting = app.adapter.transaction(async (trx) => {
    expect(await trx.deleteMany(members)).toBe(300);
    expect([await trx.count(members), await trx.deleteMany(members)]).toEqual([0, 0]);
    await trx.create({ model: 'member', data: { organizationId: id, userId: 'new', createdAt: new Date() } });
    expect(await trx.deleteMany(members)).toBe(1);
    throw new Error('changed my mind');
  });
  await expect(deleting).rejects.toThrow('changed my mind');
  expect(await keysWith(app.store, id)).toEqual(keys);
});

test('a transaction that is too large writes nothing, and its error names the setting to raise', async () => {
  const { adapter } = await setUp();
  const creating = adapter.transaction(async (trx) => {
    for (const name of ['ada', 'bob'])
      await trx.create({ model: 'user', data: { ...newUser(name).data, image: 'x'.repeat(1_000_000) } });
  });
  await expect(creating).rejects.toThrow(/maxRequestBytes|--max-request-bytes/);
  expect(await userNames(adapter)).toEqual([]);
});

async function expectOneMailForEachUser(store, results) {
  const { adapter } = await createAuth(store).$context;
  const users = (await adapter.findMany({ model: 'user' })).map(({ id }) => id).sort();
  expect(users).toHaveLength(ADDRESSES.length);
  for (const kind of ['signedUp', 'welcomed', 'verified'])
    expect(results.flatMap((result) => result[kind]).sort(), kind).toEqual(users);
}

test('simultaneous sign-ups send one mail to each user, and none to a user who does not exist', async () => {
  const { store } = await setUp();
  await expectOneMailForEachUser(store, await Promise.all([1, 2].map(() => signUpAtOnce(store, ADDRESSES))));
});

test.runIf(IS_SERVER)('so do simultaneous sign-ups in three processes', async () => {
  const program = join(import.meta.dirname, 'sign-ups.js');
  const options = { execArgv: ['--conditions=coterie-source'] };
  const processes = ['a', 'b', 'c'].map((name) =>
    new Subprocess(name).fork(program, [endpoint, ...ADDRESSES], options),
  );
  onTestFinished(() => Promise.all(processes.map((each) => each.kill())));
  const nextMessages = () => Promise.all(processes.map((each) => each.during(once(each.child, 'message'))));
  await nextMessages();
  for (const { child } of processes) child.send('start');
  await expectOneMailForEachUser(
    root,
    (await nextMessages()).map(([result]) => result),
  );
});

test('a hook that writes without trx joins the transaction, and is rolled back with it', async () => {
  const before = async ({ userId }, { context }) => {
    await context.adapter.update({ model: 'user', where: where({ id: userId }), update: { name: 'renamed' } });
    const { email } = await context.adapter.findOne({ model: 'user', where: where({ id: userId }) });
    await context.adapter.transaction((trx) => trx.create(newUser(`friend-of-${email[0]}`)));
    if (email.startsWith('eve')) throw new Error('not welcome');
  };
  const { auth, adapter } = await setUp({ databaseHooks: { account: { create: { before } } } });
  await signUp(auth, 'ada@example.com');
  await expect(signUp(auth, 'eve@example.com')).rejects.toThrow('not welcome');
  expect(await userNames(adapter)).toEqual(['friend-of-a', 'renamed']);
});

const waitingValues = (queue) => Array.fromAsync(queue.list('waiting'), ({ value }) => value);

test("a hook's job is committed with the sign-up, and is rolled back with it", async () => {
  const { store } = await setUp();
  const [mail, audit] = [store.queue('mail'), store.namespace('inner/').queue('audit')];
  const user = {
    create: {
      before: async ({ email }) => void (await addJob(mail, email, { id: email, group: 'welcome' })),
      after: ({ email }) => addJob(audit, `after ${email}`),
    },
  };
  let isWelcome = true;
  const before = async () => {
    void addJob(audit, 'account');
    if (!isWelcome) throw new Error('not welcome');
  };
  const auth = createAuth(store, { databaseHooks: { user, account: { create: { before } } } });
  const { id } = (await signUp(auth, 'ada@example.com')).user;
  isWelcome = false;
  await expect(signUp(auth, 'eve@example.com')).rejects.toThrow('not welcome');
  expect(await waitingValues(mail)).toEqual(['ada@example.com']);
  expect(await waitingValues(audit)).toEqual(['account', 'after ada@example.com']);
  const [row, job] = await store.getMany([`auth/tables/user/${id}`, 'queue/mail/body/ada@example.com']);
  expect(job.createRevision).toBe(row.createRevision);
});

test("a change to the hook's queue does not run it again, because options that read are refused", async () => {
  const { store, adapter } = await setUp();
  const queue = store.queue('mail');
  const [added, changed] = [Promise.withResolvers(), Promise.withResolvers()];
  let runs = 0;
  const adding = adapter.transaction(async () => {
    runs += 1;
    for (const options of [{ debounceKey: 'k' }, { onDuplicate() {} }])
      await expect(addJob(queue, 'refused', options)).rejects.toThrow('could make a hook run twice');
    await expect(addJob(root.queue('mail'), 'outside')).rejects.toThrow('belongs to the whole store');
    await addJob(queue, 'duplicate', { id: 'one', group: 'g' });
    await addJob(queue, 'second', { group: 'g' });
    added.resolve();
    await changed.promise;
  });
  await Promise.race([added.promise, adding]);
  await queue.add('first', { id: 'one', group: 'g' });
  changed.resolve();
  await adding;
  expect([runs, (await waitingValues(queue)).sort()]).toEqual([1, ['first', 'second']]);
});

test('a task that outlives its transaction adds a job only after a commit', async () => {
  const { store, adapter } = await setUp();
  const queue = store.queue('mail');
  const ended = Promise.withResolvers();
  const tasks = [];
  const startTask = (name) => void tasks.push(ended.promise.then(() => addJob(queue, name)));
  await adapter.transaction(async () => startTask('committed'));
  const failing = adapter.transaction(async () => {
    startTask('failed');
    throw new Error('rolled back');
  });
  await expect(failing).rejects.toThrow('rolled back');
  ended.resolve();
  expect((await Promise.allSettled(tasks))[1].reason.message).toMatch('its job was not added');
  expect(await waitingValues(queue)).toEqual(['committed']);
});

test('a task that outlives its transaction can write after a commit, but not with trx after a rollback', async () => {
  const { adapter } = await setUp();
  const ended = Promise.withResolvers();
  const tasks = [];
  const startTasks = (trx, name) => {
    tasks.push(ended.promise.then(() => trx.create(newUser(`${name}-trx`))));
    tasks.push(ended.promise.then(() => adapter.create(newUser(`${name}-main`))));
  };
  await adapter.transaction(async (trx) => startTasks(trx, 'committed'));
  const failing = adapter.transaction(async (trx) => {
    startTasks(trx, 'failed');
    throw new Error('rolled back');
  });
  await expect(failing).rejects.toThrow('rolled back');
  ended.resolve();
  expect((await Promise.allSettled(tasks))[2].reason.message).toMatch('this transaction has failed');
  expect(await userNames(adapter)).toEqual(['committed-main', 'committed-trx', 'failed-main']);
});

test('a process that has lost the lock commits nothing, and does not run its callback again', async () => {
  const { store, adapter } = await setUp();
  const [wrote, resumed] = [Promise.withResolvers(), Promise.withResolvers()];
  let runs = 0;
  const stalled = adapter.transaction(async (trx) => {
    runs += 1;
    await trx.create(newUser('stalled'));
    wrote.resolve();
    await resumed.promise;
  });
  await wrote.promise;
  expect((await store.delete({ prefix: 'auth/locks/' })).deleted).toBe(1);
  await adapter.create(newUser('next'));
  resumed.resolve();
  await expect(stalled).rejects.toThrow('lock is lost');
  expect([runs, await userNames(adapter)]).toEqual([1, ['next']]);
});

test('an update of several rows that fails halfway is not committed, even if the callback catches it', async () => {
  const { adapter } = await setUp();
  for (const name of ['ada', 'bob']) await adapter.create(newUser(name));
  const update = { email: 'same@example.com', name: 'same' };
  const updating = adapter.transaction((trx) => trx.updateMany({ model: 'user', where: [], update }).catch(() => 0));
  await expect(updating).rejects.toSatisfy(isUniqueViolation);
  expect(await userNames(adapter)).toEqual(['ada', 'bob']);
});

test('of simultaneous calls, in a transaction or not, only one consumes a token', async () => {
  const { adapter } = await setUp();
  const token = { model: 'verification', data: { identifier: 'code', value: '1', expiresAt: new Date() } };
  const consumeTwice = async (db) => {
    const consume = () => db.consumeOne({ model: 'verification', where: where({ identifier: 'code' }) });
    await db.create(token);
    expect((await Promise.all([consume(), consume()])).filter((row) => row !== null)).toHaveLength(1);
  };
  await consumeTwice(adapter);
  await adapter.transaction(consumeTwice);
});

test('the usual requests scan no table, and do not read the other members of an organization', async () => {
  const app = await setUp();
  const { store, auth, adapter } = app;
  const { id, user, headers } = await createOrganization(app, 'acme', 5);
  // Reading one of these rows fails, because it is no JSON. They sort first, so every scan meets one.
  for (const table of ['user', 'session', 'account', 'verification', 'organization', 'member', 'invitation'])
    await store.put(`auth/tables/${table}/!`, 'no JSON');
  await expect(adapter.findOne({ model: 'user', where: where({ name: 'Ada' }) })).rejects.toThrow('JSON');

  await auth.api.signInEmail({ body: { email: user.email, password: PASSWORD } });
  expect((await auth.api.getSession({ headers })).user.id).toBe(user.id);
  expect(await auth.api.listSessions({ headers })).toHaveLength(2);
  expect(await auth.api.listOrganizations({ headers })).toHaveLength(1);
  expect(await adapter.findMany({ model: 'member', where: where({ organizationId: id }) })).toHaveLength(5);
  const { internalAdapter } = await auth.$context;
  await internalAdapter.createVerificationValue({ identifier: 'old', value: '', expiresAt: new Date(0) });
  expect(await internalAdapter.findVerificationValue('unknown')).toBeNull();
  expect(await adapter.findOne({ model: 'verification', where: where({ identifier: 'old' }) })).toBeNull();

  // Only the index by organization is left without this member.
  const owner = await adapter.findOne({ model: 'member', where: where({ userId: user.id }) });
  const [indexKey] = (await keysWith(store, owner.id)).filter((key) => key.includes('by-organizationId'));
  await store.delete(indexKey);
  const membership = where({ organizationId: id, userId: user.id });
  expect(await adapter.findOne({ model: 'member', where: membership })).toEqual(owner);
});

test('a wallet is found by its address without a scan', async () => {
  const { store, adapter } = await setUp({ plugins: [siwe({})] });
  const wallet = { address: '0xada', chainId: 1 };
  await adapter.create({ model: 'walletAddress', data: { ...wallet, userId: 'ada', createdAt: new Date() } });
  await store.put('auth/tables/walletAddress/!', 'no JSON');
  expect((await adapter.findOne({ model: 'walletAddress', where: where(wallet) })).userId).toBe('ada');
});

test('a value that no index can hold finds nothing', async () => {
  const { adapter } = await setUp();
  await adapter.create(newUser('ada'));
  for (const value of ['', 'x'.repeat(5_000), '\ud800', undefined, { $ne: null }, Number.NaN]) {
    for (const field of ['id', 'email']) {
      expect(await adapter.findOne({ model: 'user', where: [{ field, value }] })).toBeNull();
      expect(await adapter.deleteMany({ model: 'user', where: [{ field, value }] })).toBe(0);
    }
  }
});

test("a new plugin's index is built over the existing rows", async () => {
  const unindexed = { additionalFields: { username: { type: 'string', required: false } } };
  const { store, adapter } = await setUp({ user: unindexed });
  await adapter.create({ model: 'user', data: { ...newUser('ada').data, username: 'ada' } });
  const upgraded = (await createAuth(store, { plugins: [organization(), username()] }).$context).adapter;
  expect((await upgraded.findOne({ model: 'user', where: where({ username: 'ada' }) })).name).toBe('ada');
  const duplicate = { model: 'user', data: { ...newUser('eve').data, username: 'ada' } };
  await expect(upgraded.create(duplicate)).rejects.toSatisfy(isUniqueViolation);
});

test('deleting a user deletes the rows that refer to it', async () => {
  const app = await setUp();
  const { user } = await createOrganization(app, 'acme', 1);
  await (await app.auth.$context).internalAdapter.deleteUser(user.id);
  expect(await keysWith(app.store, user.id)).toEqual([]);
});

testReadme('better-auth');
