/**
 * Covers a case that few of the supervisor's seeds reach, because the crash must fall between two steps of a
 * replacement.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Host } from './host.ts';
import { createWorld, shard } from './run.ts';
import { Supervisor } from './supervisor.ts';

const PLAN = { instances: ['a', 'b', 'c'], waitsFor: 'open' };

for (const seed of [1, 2, 3]) {
  test(`open() on a restarted new host does not resolve while its stopped predecessor is still a member: seed ${seed}`, async () => {
    const log = [];
    const world = createWorld(seed, log);
    const until = async (condition: () => boolean) => {
      while (!condition()) await world.time.sleep(1);
    };
    const replaceAndRestart = async () => {
      const supervisor = new Supervisor(PLAN, world);
      await supervisor.install();
      await shard(supervisor, world);
      const [first, , old] = supervisor.hosts;
      const predecessor = old.data.node;
      old.kill();

      const host = new Host('host-c-new', old.instance, world);
      await world.time.sleep(1);
      supervisor.listed.set(old.instance, host);
      supervisor.start(host);
      await until(() => host.member?.core.machine.state.map.draining.includes(predecessor));
      assert.equal(host.state, 'opening');
      host.kill();
      supervisor.start(host);

      await until(() => host.state === 'open');
      const members = first.member.status().members.map(({ name }) => name);
      assert.ok(!members.includes(predecessor), log.join('\n'));
    };
    await world.time.run(replaceAndRestart(), 600_000);
  });
}
