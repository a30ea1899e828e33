import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serveMember } from '../server/served.fixture.ts';
import { viewOfMember } from './cluster-view.ts';
import { checkCluster } from './rules.ts';

test("a member's health check takes time linear in the number of members", async () => {
  await using served = await serveMember();
  const status = served.member.status();
  const countReads = (size: number): number => {
    let reads = 0;
    const counting = (list: object[]) =>
      new Proxy(list, {
        get(target, name) {
          reads += 1;
          return Reflect.get(target, name);
        },
      });
    const names = Array.from({ length: size }, (_, at) => `node-${at}`);
    const peers = names.map((name, at) => ({
      ...status.members[0],
      name,
      learner: at >= 2,
      reachability: at === 7 ? 'unreachable' : 'reachable',
    }));
    const members = counting([...status.members, ...peers]);
    const otherDisks = counting(names.map((member, at) => ({ member, freeBytes: 1e6, isLow: at === 8 })));
    const findings = checkCluster(viewOfMember({ ...status, members, otherDisks }, Date.now()));
    assert.deepEqual(
      findings.map(({ code, members }) => `${code} ${members}`),
      ['noAnswer node-7', 'lowDisk node-8'],
    );
    return reads;
  };
  assert.ok(countReads(1_000) <= 11 * countReads(100));
});
