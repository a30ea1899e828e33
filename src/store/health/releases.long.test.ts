import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { unpackRelease } from '../../../test/releases/archives.ts';
import { serveMembers } from '../server/served.fixture.ts';
import { assertDoctor, assertPage, assertStatus, enter, mountConsole, STATES, settled } from './agreement.suite.ts';

const { checkout } = await unpackRelease('822f9756');
const inRelease = (path: string) => import(pathToFileURL(join(checkout, 'src/store/server', path)).href);
const release = { ...(await inRelease('start.ts')), ...(await inRelease('etcd.ts')) };

for (const state of STATES) {
  test(`members of 0.10 give status, doctor and a mounted console the ${state.finding}`, async (t) => {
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
