/** A purge that cannot clean a member fails and names it, and a rerun succeeds once the cause is gone. */
import assert from 'node:assert/strict';
import { closeSync, mkdirSync, openSync, readFileSync, rmdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { afterPrefix } from '../../../src/kernel/storage/storage.ts';
import { INDEX } from '../../../src/store/machine/mvcc/index-nodes.ts';
import { put } from '../../../src/store/machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from '../../../src/store/server/served.fixture.ts';
import type { ServerOptions } from '../../../src/store/server/start.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { assertRestIsKept, deleteSecrets, findSecrets, PATIENT, secret, writeSecrets } from './secrets.ts';

/** Starts members in this process, and deletes a secret. The client reaches only the first member. */
async function start(t: TestContext, names: readonly string[], options: Partial<ServerOptions> = {}) {
  const served = [];
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  const parent = temporaryDirectory(t);
  served.push(...(await serveMembers(names, options, parent)));
  const store = connect(served[0].address, { ...PATIENT, discover: false });
  t.after(() => store.close());
  const { revision } = await store.put(secret(1), secret(2));
  await store.delete(secret(1));
  return { served, parent, store, revision };
}

function failureOf(member: string, reason: RegExp) {
  return (error) => {
    assert.equal(error.code, 'purgeFailed');
    assert.deepEqual(
      error.failures.map((failure) => failure.member),
      [member],
      error.message,
    );
    assert.match(error.message, new RegExp(`member ${member} \\(.*${reason.source}`));
    return true;
  };
}

/** Runs `action` when a member begins its next copy of the data file. */
function duringCopy(t: TestContext, { node }, action: () => Promise<unknown>): void {
  const reclaim = node.reclaim.bind(node);
  t.mock.method(node, 'reclaim', () => Promise.all([reclaim(), action()]), { times: 1 });
}

test('a purge changes nothing while a member is down', async (t) => {
  const { served, parent, store, revision } = await start(t, ['a', 'b', 'c']);
  await eventually(() => served[2].member.core.learner.membership.addresses.size === 3);
  await served.pop()[Symbol.asyncDispose]();
  const { code, stderr } = await runRecorded(['purge', '--all', `--endpoints=${served[0].address}`]);
  assert.equal(code, 1);
  assert.match(stderr, /could not clean member c \(it is down or unreachable: start it, or remove it\)/);
  const json = await runRecorded(['purge', '--all', '--json', `--endpoints=${served[0].address}`]);
  assert.partialDeepStrictEqual(JSON.parse(json.stderr), { code: 'purgeFailed', failures: [{ member: 'c' }] });
  assert.equal((await store.get(secret(1), { revision }))?.valueText, secret(2));

  served.push(await serveMember({ name: 'c', directory: join(parent, 'c') }));
  await store.purge('all');
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge fails and names a member that still has files of release 0.1', async (t) => {
  const { parent, store } = await start(t, ['a', 'b']);
  mkdirSync(join(parent, 'b', 'format-2'));
  await assert.rejects(store.purge('all'), failureOf('b', /delete the folder format-2\//));
  rmdirSync(join(parent, 'b', 'format-2'));
  await store.purge('all');
});

test('a purge names a member that cannot copy its data file, and cleans the others', async (t) => {
  const { served, parent, store } = await start(t, ['a', 'b', 'c']);
  t.mock.method(served[1].member.node, 'reclaim', () => Promise.reject(new Error('ENOSPC')), { times: 1 });
  await assert.rejects(store.purge('all'), failureOf('b', /cannot copy its data file: ENOSPC/));
  for (const name of ['a', 'c']) assert.deepEqual(findSecrets(join(parent, name)), {});
  await store.purge('all');
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge fails if a backup holds the data file for too long', async (t) => {
  const { served, parent, store } = await start(t, ['a'], { purgeStallMs: 5_000 });
  {
    using _backup = await served[0].member.pin();
    await assert.rejects(store.purge('all'), failureOf('a', /no progress for 5 s while a backup/));
  }
  await store.purge('all');
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge redoes its copy of the data file if a backup began during the copy', async (t) => {
  const { served, parent, store } = await start(t, ['a']);
  const { member } = served[0];
  (await member.pin())[Symbol.dispose](); // flushes the secret
  const pins = member.node.pinsOf('replica');
  const reclaim = member.node.reclaim.bind(member.node);
  const pinnedCopy = (): Promise<void> => {
    const copy = reclaim();
    pins.pin('backup');
    return copy.finally(() => pins.unpin('backup'));
  };
  t.mock.method(member.node, 'reclaim', pinnedCopy, { times: 1 });
  await store.purge('all');
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge waits for a running backup of a sharded store', async (t) => {
  const { served, parent, store } = await start(t, ['a']);
  await enableSharding(served, ['m']);
  await store.put(secret(3), '');
  const backup = await served[0].member.pin();
  await store.delete(secret(3));
  const purged = store.purge('all');
  assert.equal(await Promise.race([purged, setTimeout(4_000, 'waiting')]), 'waiting');
  backup[Symbol.dispose]();
  await purged;
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge fails and names a member that joined while it ran', async (t) => {
  const { served, store } = await start(t, ['a', 'b']);
  const { member } = served[0];
  const addLearner = () => member.changeMembers({ type: 'addLearner', node: 'new' }, LONG_TIMEOUT);
  duringCopy(t, member, () => eventually(async () => (await addLearner()) === null));
  await assert.rejects(store.purge('all'), failureOf('new', /joined meanwhile/));
});

test('a purge erases a vote that only a deposed leader has', async (t) => {
  const { served, parent, store } = await start(t, ['a', 'b', 'c']);
  const { member } = await eventually(() => served.find(({ member }) => member.core.isLeader));
  const write = (key: string, timeoutMs: number) => member.call(put(Buffer.from(key), Buffer.of()), { timeoutMs });
  await write('opens the session', PATIENT.timeoutMs);
  const cutOff = t.mock.property(member.node, 'isCutOff', true);
  // disable stall detection, which would undo the test's isolation of the leader
  t.mock.method(member.diskStall, 'onTick', () => {});
  const lost = [];
  for (let count = 0; count < 20; count += 1) {
    lost.push(assert.rejects(write(secret(count), 200), { code: /unknownOutcome|unavailable/ }));
    await setTimeout(2);
  }
  await Promise.all(lost);
  await eventually(() => served.some((other) => other.member !== member && other.member.core.isLeader));
  cutOff.mock.restore();
  await eventually(() => member.catchUp());
  await store.delete({ all: true });
  await store.purge('all');
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge repairs a damaged key index', async (t) => {
  const { served, parent, store } = await start(t, ['a']);
  await writeSecrets(store);
  await deleteSecrets(store);
  await store.purge('all');
  const { versions } = served[0].member.core.machine;
  const nodes = Array.from(versions.storage.entries(INDEX, afterPrefix(INDEX)), ([, row]) => Buffer.from(row));
  const leaf = nodes[nodes.length >> 1];
  const { dataFile } = served[0].member.node.eraser;
  const file = openSync(dataFile, 'r+');
  writeSync(file, Buffer.of(leaf[0] ^ 1), 0, 1, readFileSync(file).indexOf(leaf));
  closeSync(file);
  versions.trim();
  await store.purge('all');
  await assertRestIsKept(store);
  assert.deepEqual(findSecrets(parent), {});
});

test('a purge of a store without a leader fails as not executed', async (t) => {
  const { served, store } = await start(t, ['a', 'b']);
  await served.pop()[Symbol.asyncDispose]();
  await eventually(() => served[0].member.core.election.leader === null);
  await assert.rejects(store.purge('all'), { name: 'UnavailableError', code: 'unavailable', message: /no leader/ });
});
