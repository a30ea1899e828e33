import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { unpackRelease } from '../../../test/releases/archives.ts';
import { MAIN } from '../../../test/support/paths.ts';
import { TestCluster } from '../../../test/support/servers/cluster.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { eventually } from '../../../test/support/until.ts';
import { runRecorded } from '../../cli/recorded-terminal.fixture.ts';
import { shows } from '../console/console.fixture.ts';
import { serveMembers } from '../server/served.fixture.ts';
import { assertDoctor, assertPage, assertStatus, enter, mountConsole, STATES, settled } from './agreement.suite.ts';

const { checkout } = await unpackRelease('822f9756');
const inRelease = (path: string) => import(pathToFileURL(join(checkout, 'src/store/server', path)).href);
const release = { ...(await inRelease('start.ts')), ...(await inRelease('etcd.ts')) };

for (const state of STATES.filter(({ isNew }) => !isNew)) {
  test(`with 0.10 members, status, doctor and a mounted console report the ${state.finding}`, async (t) => {
    const cluster = await serveMembers(state.names ?? ['a', 'b', 'c'], {}, undefined, release);
    t.after(() => Promise.all(cluster.map((served) => served[Symbol.asyncDispose]())));
    const [a] = cluster;
    assert.equal(a.member.status().version, '0.10.0');
    await enter(t, state, cluster);
    const finding = await settled(() => assertStatus(state, a));
    await settled(() => assertDoctor(finding, a));
    const mounted = await mountConsole(t, a);
    await settled(() => assertPage(state, finding, 'mounted console', mounted));
  });
}

test('a member running 0.7 is reported as unsupported until it is upgraded to 0.10', async (t) => {
  const cluster = await TestCluster.prepare(3, [], MAIN);
  t.after(() => cluster.close());
  const [a, , c] = cluster.nodes;
  c.program = (await unpackRelease('822f9756')).main; // so that the cluster is founded at format 11
  await cluster.startAll();
  const restartWith = async (commit): Promise<void> => {
    await c.kill();
    c.program = (await unpackRelease(commit)).main;
    await c.start();
  };
  const run = (...words: string[]) => runRecorded([...words, '--endpoints', a.client]);
  const unsupported = /nsupported release: c runs 0\.7\.0.*Upgrade c to 0\.10 or 0\.11/s;

  await restartWith('efeaf377');
  await a.complaint(unsupported);
  await shows(`http://${a.client}/`, unsupported);
  for (const command of [['status'], ['doctor', '--data', temporaryDirectory(t)]]) {
    await eventually(async () => {
      const { code, stdout } = await run(...command);
      return code === 1 && unsupported.test(stdout);
    });
  }

  await restartWith('822f9756');
  await eventually(async () => (await run('status')).code === 0);
  await shows(`http://${a.client}/`, /✓ Healthy: . is the leader .* version 0\.10\.0/);
});
