// Slow: the quick run omits this file.
/** Checks that a copied data directory stays rejected while a supervisor keeps restarting it. */
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { basename, join } from 'node:path';
import { describe, test } from 'node:test';
import { IS_WIDE } from '../../../../../test/support/seeds.ts';
import { until } from '../../../../../test/support/until.ts';
import { runRecorded } from '../../../../cli/recorded-terminal.fixture.ts';
import { addIncarnations } from '../../../../runtimes/host/test-host.fixture.ts';
import { Credentials } from '../../../../runtimes/host/tls/credentials.ts';
import type { MemberOptions } from '../../member/options.ts';
import type { HostedMember } from '../../member/start-member.ts';
import { Admission } from './admission.ts';
import { newAddresses, PATIENT, stoppedCluster, write } from './stopped-cluster.fixture.ts';

/** More restarts than the incarnation history in a handshake holds. */
const RESTARTS = IS_WIDE ? 300 : 70;
const LOST_DATA = { code: 'lostData' };
/**
 * The error when the incarnation is too old for the peer to check, and the member finds the data loss in its own
 * archive.
 */
const OWN_LOSS = { ...LOST_DATA, message: /this node, "c", has lost data/ };
const DUPLICATE = { code: 'duplicateMember', message: /remove the file ".*duplicate\.json"/ };

function copyOf(root: string, name: string): string {
  const copy = join(root, `${name}-copy`);
  const filter = (file: string) => !/^lock|\.[0-9a-f-]{36}$/.test(basename(file));
  cpSync(join(root, name), copy, { recursive: true, filter });
  return copy;
}

const crashRepeatedly = (path: string) => addIncarnations(path, RESTARTS, 1_000_000);

/** Returns TLS settings that suit every member, because all have the same host. */
async function createTls(root: string) {
  await runRecorded(['certs', '--out', join(root, 'tls')]);
  const [ca, cert, key] = ['ca.pem', 'a.pem', 'a.key'].map((file) => join(root, 'tls', file));
  return { credentials: new Credentials({ ca, cert, key }), isMutual: true };
}

/** Rejects with the member's refusal, also if a busy peer answers only after the start. */
function refusalOf(start: (options: Partial<MemberOptions>) => Promise<HostedMember>): Promise<never> {
  return new Promise((_, reject) => {
    const starting = start({
      onFailed: (error) => void starting.then((member) => member.close()).then(() => reject(error)),
    });
    starting.catch(reject);
  });
}

/** The options of the commands that give member c a peer address, but no list of the cluster. */
const WITHOUT_A_LIST = {
  'serve --peer': (at) => ({ cluster: null, listen: at, peerAddress: at }),
  'serve --join': (at, joins) => ({ cluster: new Map([['c', at]]), joins, listen: at, peerAddress: at }),
  'coterie etcd': (at) => ({ cluster: null, announces: false, peerListeners: [{ at, tls: null }] }),
};

/** Returns the error of a start. On a busy machine, the original may answer the probe too late, so this tries again. */
function untilRefused(start: () => Promise<HostedMember>) {
  const attempt = () =>
    start().then(
      (copy) => copy.close(),
      (error) => (error.code === 'portInUse' ? undefined : error),
    );
  return until(attempt, () => 'the copy is not refused');
}

describe('copied directories', { concurrency: true }, () => {
  for (const [command, optionsAt] of Object.entries(WITHOUT_A_LIST)) {
    test(`under ${command}, a copy is rejected while its original runs and afterwards, and the original can move`, async (t) => {
      const { root, cluster, clusterId, start } = await stoppedCluster(t);
      const [elsewhere, next] = (await newAddresses()).values();
      const copy = { directory: copyOf(root, 'c'), ...optionsAt(elsewhere, clusterId) };
      const original = await start('c', optionsAt(cluster.get('c'), clusterId));
      assert.match((await untilRefused(() => start('c', copy))).message, /is already running at/);
      await original.close();
      await start('a');
      await assert.rejects(start('c', copy), DUPLICATE);
      await write(await start('c', optionsAt(next, clusterId)));
    });
  }

  test('the error for a copy without a peer address does not suggest --peer', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const directory = copyOf(root, 'c');
    await start('c');
    const { code, message } = await untilRefused(() => start('c', { directory, cluster: null }));
    assert.equal(code, 'duplicateMember');
    assert.doesNotMatch(message, /--peer/);
  });

  test('in a pod with TLS, a copy is rejected, and a restart ignores an unresponsive stored address', async (t) => {
    const { root, cluster, clusterId, start, listenAs } = await stoppedCluster(t);
    const tls = await createTls(root);
    const listen = (await newAddresses()).get('c');
    const pod = { joins: clusterId, peerAddress: cluster.get('c'), listen, tls };
    const directory = copyOf(root, 'c');
    const original = await start('c', { tls });
    assert.equal((await untilRefused(() => start('c', { ...pod, directory }))).code, 'duplicateMember');
    await original.close();
    await listenAs('c', () => {});
    await start('a', { tls });
    await write(await start('c', pod));
  });

  test("a copy of the only voter's directory is refused, even if it records its own address while it looks for the original", async (t) => {
    const { root, cluster, start, listenAs } = await stoppedCluster(t);
    const [behindProxy, elsewhere] = (await newAddresses()).values();
    const options = { cluster: null, peerAddress: cluster.get('c'), listen: behindProxy };
    const original = await start('voter', options);
    const to = { peer: cluster.get('b'), client: '' };
    await listenAs('b', (socket) => socket.destroy());
    assert.equal(await original.changeMembers({ type: 'addLearner', node: 'learner', to }, PATIENT), null);
    await write(original);
    await original.close();
    const directory = copyOf(root, 'voter');
    await start('voter', options);
    const copy = await start('voter', { directory, cluster: null, kind: { type: 'offline' } });
    await listenAs('c', (socket) => {
      const { learner } = copy.core;
      const addresses = new Map(learner.membership.addresses).set('voter', { peer: elsewhere, client: '' });
      learner.membership = { ...learner.membership, addresses };
      socket.pipe(connect(behindProxy).on('error', () => socket.destroy())).pipe(socket);
    });
    const admission = new Admission(copy, { name: 'voter', directory, cluster: null, listen: elsewhere }, false);
    await assert.rejects(admission.probeForOriginal(), DUPLICATE);
  });

  test("a moved member does not mistake a new cluster's member of the same name for its original", async (t) => {
    const { root, start } = await stoppedCluster(t);
    await start('c', { directory: join(root, 'of-a-new-cluster') });
    const listen = (await newAddresses()).get('c');
    await assert.doesNotReject(start('c', { cluster: null, listen }));
  });

  test('a stale copy stays rejected across restarts, even once the only peer that detected it is down', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const directory = copyOf(root, 'c');
    const [b, c] = await Promise.all([start('b'), start('c')]);
    await write(c);
    await c.close();
    await assert.rejects(
      refusalOf((options) => start('c', { ...options, directory })),
      LOST_DATA,
    );
    const a = await start('a');
    for (let restart = 0; restart < RESTARTS; restart += 1) await assert.rejects(start('c', { directory }), LOST_DATA);
    await b.close();
    await assert.rejects(start('c', { directory }), { ...LOST_DATA, message: /at an earlier start/ });
    // Member a accepted the rejected starts, but must not have recorded them.
    await start('c');
    await write(a);
  });

  for (const [witness, copied] of ['ac', 'ca']) {
    test(`an old copy of ${copied} is refused after many starts that reached no peer, and its original is not`, async (t) => {
      const { root, start } = await stoppedCluster(t);
      const directory = copyOf(root, copied);
      const [, original] = await Promise.all([start(witness), start(copied)]);
      await write(original);
      await original.close();
      for (const path of [directory, join(root, copied)]) await crashRepeatedly(path);
      await assert.rejects(
        refusalOf((options) => start(copied, { ...options, directory })),
        LOST_DATA,
      );
      await write(await start(copied));
    });
  }

  test('with TLS, an old copy is refused after many starts that reached no peer, and its original is not', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const tls = await createTls(root);
    const directory = copyOf(root, 'c');
    const [, original] = await Promise.all([start('a', { tls }), start('c', { tls })]);
    await write(original);
    await original.close();
    for (const path of [directory, join(root, 'c')]) await crashRepeatedly(path);
    await assert.rejects(
      refusalOf((options) => start('c', { ...options, tls, directory })),
      OWN_LOSS,
    );
    await write(await start('c', { tls }));
  });

  test('a stale copy of a directory detects its data loss when a peer dials it, even after both have restarted many times', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const directory = copyOf(root, 'c');
    const members = await Promise.all([start('a'), start('c')]);
    for (const member of members) await write(member);
    await Promise.all(members.map((member) => member.close()));
    // Neither history has an incarnation that the other node knows, so without TLS a does not reply to c, but dials it.
    await crashRepeatedly(directory);
    for (const name of 'ac') await crashRepeatedly(join(root, name));
    await start('a');
    await assert.rejects(
      refusalOf((options) => start('c', { ...options, directory })),
      OWN_LOSS,
    );
    await write(await start('c'));
  });

  test('a copy that was started beside its original stays refused after the original has stopped', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const staging = { directory: copyOf(root, 'c'), cluster: await newAddresses() };
    const c = await start('c');
    await assert.rejects(start('c', staging), DUPLICATE);
    await c.close();
    await assert.rejects(start('c', staging), DUPLICATE);
    await assert.rejects(start('c', { ...staging, cluster: await newAddresses() }), DUPLICATE);

    rmSync(join(staging.directory, 'duplicate.json'));
    const [moved] = await Promise.all([start('c', staging), start('b', { cluster: staging.cluster })]);
    await write(moved);
  });

  test('a clone with the same configuration does not take the place of its running original', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const directory = copyOf(root, 'c');
    await start('c');
    const listen = (await newAddresses()).get('c');
    const refusal = await untilRefused(() => start('c', { directory, listen }));
    assert.equal(refusal.code, 'duplicateMember');
  });

  test('closing an idle member makes earlier copies of its directory stale', async (t) => {
    async function startCopyAfterClose() {
      const { root, start } = await stoppedCluster(t);
      const members = await Promise.all([start('a'), start('b'), start('c')]);
      for (const member of members) await write(member);
      const follower = members.find(({ core }) => !core.isLeader) ?? assert.fail();
      const directory = copyOf(root, follower.name);
      await follower.close();
      const refusal = await start(follower.name, { directory }).then(
        (copy) => copy.close(),
        (error) => error,
      );
      await Promise.all(members.map((member) => member.close()));
      return refusal;
    }
    // A close waits only briefly for its last batch, so a busy machine may need several attempts.
    assert.equal((await until(startCopyAfterClose, () => 'no copy is refused')).code, LOST_DATA.code);
  });

  test('copies of a majority at other addresses cannot connect to an original member', async (t) => {
    const { root, start } = await stoppedCluster(t);
    const cluster = await newAddresses();
    const [copy] = await Promise.all([...'ab'].map((name) => start(name, { directory: copyOf(root, name), cluster })));
    await write(copy);
    assert(await copy.catchUp(PATIENT.timeoutMs));
    const { revision } = copy.status();
    const lines: string[] = [];
    const c = await start('c', { onLog: (line) => lines.push(line) });
    await until(
      () => lines.find((line) => /may be a copy/.test(line)),
      () => `c has refused no copy: ${lines.join('\n')}`,
    );
    assert.ok(!c.node.isConnected('a') && !c.node.isConnected('b'));
    await start('a');
    await write(c);
    assert(await c.catchUp(PATIENT.timeoutMs));
    assert.equal(c.status().revision, revision, 'each store has one write');
    const failure = await until(
      () => copy.lifecycle.failure ?? undefined,
      () => 'the copy still runs, although c has met its original',
    );
    assert.match(failure.message, /has lost data/);
  });

  test('members can change all their addresses, one member at a time', async (t) => {
    const { start } = await stoppedCluster(t);
    const cluster = await newAddresses();
    const members = await Promise.all([start('a'), start('b'), start('c')]);
    for (const member of members) await write(member);
    for (const member of members) {
      await member.close();
      await write(await start(member.name, { cluster }));
    }
  });
});
