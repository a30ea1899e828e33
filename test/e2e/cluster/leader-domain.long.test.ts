import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { open } from '../../../src/exports/coterie.ts';
import { maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { LONG_TIMEOUT, serveMembers } from '../../../src/store/server/served.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { eventually } from '../../support/until.ts';

const NAMES = ['a', 'b', 'c'];

async function serve(t, options) {
  const served = await serveMembers(NAMES, { timing: { toleratedStallMs: 10_000 }, ...options });
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  return served;
}

describe('the leader domain', { concurrency: true }, () => {
  it('leadership moves from the founding instance to the leader domain', async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-domains-'));
    await using stores = new AsyncDisposableStack();
    const ports = await freePorts(NAMES.length);
    const cluster = Object.fromEntries(NAMES.map((name) => [name, `127.0.0.1:${ports.pop()}`]));
    const start = async (name) => {
      const domains = { domain: name === 'c' ? 'east/1' : 'west', leaderDomain: 'east' };
      return stores.use(await open(join(directory.path, name), { name, cluster, ...domains }));
    };
    const [store] = await Promise.all(NAMES.map(start));
    await eventually(async () => (await store.status()).leader === 'c', 'c to lead');
  });

  it('move-leader overrides the leader domain, and a closing follower declines leadership', async (t) => {
    const [a, , c] = await serve(t, { leaderDomain: 'c' });
    await eventually(() => c.member.core.isLeader && c.member.catchUp(), 'c to lead');
    const backend = connectBackend([c.address], LONG_TIMEOUT);
    t.after(() => backend.close());
    await a.member.catchUp(LONG_TIMEOUT.timeoutMs);
    const request = { target: a.member.status().memberId };
    await eventually(async () => {
      await backend.request(maintenanceService.moveLeader, request, false).catch(() => {});
      return a.member.core.isLeader;
    }, 'a to lead');
    assert.notEqual(a.member.core.preference.hold, null);
    assert.match(await a.monitor.renderMetrics(a.member.status()), /^coterie_leader_outside_domain 1$/m);
    await c.member.transferLeadership();
    await eventually(() => c.member.core.preference.isDeclining, 'c to decline');
  });

  it('a leader domain without members is reported', async (t) => {
    const lines = [];
    const onLog = (line, fields) => fields?.event === 'leaderDomainAbsent' && lines.push(line);
    await serve(t, { domain: 'east', leaderDomain: 'aest', onLog });
    assert.match(await eventually(() => lines[0], 'a warning'), /leader domain "aest": .* is in "east"/);
  });
});
