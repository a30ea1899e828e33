/** Routine operational events. Each ends when an operator would consider it over, and fails if it had no effect. */
import assert from 'node:assert/strict';
import { isMember } from '../../src/replication/membership/membership.ts';
import { type Deployment, MIB } from './deployment.ts';
import { Load } from './load.ts';
import {
  type Activity,
  giveUpTransactions,
  holdLease,
  LARGE_VALUE,
  LEASE_TTL_SECONDS,
  OPERATIONS,
  watchChanges,
} from './operations.ts';

export const OUTAGE_MS = 1_000 * LEASE_TTL_SECONDS + 200;
export const CLOCK_STEP_MS = 1_000;

/** @param round  number of times that the event has happened before */
type Event = (deployment: Deployment, load: Load, round: number) => Promise<void>;

/**
 * Returns an event that adds a node with a 100 Mbit/s link. That carries the load, but not also a replica copy fast
 * enough to catch up.
 */
function addSlowerNode(isAdvertised: boolean): Event {
  return async (deployment, { instances: [{ store }] }, round) => {
    const { simulation, members, topology } = deployment;
    if (round === 0) {
      for (let key = 0; key < 32; key += 1) await store.put(`a/archive/${key}`, LARGE_VALUE);
      await deployment.sleep(6_000); // placement does not touch a group for a while after moving its leader
    }
    const node = await deployment.join({ isAdvertised });
    simulation.degrade(
      members.map(({ name }) => [name, node]),
      { loss: 0, extraMs: 0, bytesPerSecond: 12 * MIB },
    );
    if (topology === 'single group') return deployment.sleep(5_000);
    const moving = () => [...deployment.map.groups].flatMap(([group, { move }]) => (move === null ? [] : group));
    await deployment.until('a replica moves to the node', () => moving().length > 0);
    assert(round > 0 || moving().includes(deployment.map.shards[0].group), 'the busy shard must move');
    await deployment.until('the moves have ended', () => moving().length === 0);
  };
}

export const EVENTS = {
  'rolling restart': async (deployment) => {
    for (const member of deployment.members) {
      await deployment.stop(member);
      await deployment.sleep(200);
      await deployment.restart(member.name);
      await deployment.sleep(1_000);
    }
  },

  /** The leader loses its disk. Its machine stays up, because a watch would wait 2 s for each unresponsive machine. */
  'replaced member': async (deployment) => {
    const lost = deployment.leader;
    await deployment.erase(lost);
    await deployment.sleep(1_000);
    await deployment.join({ replaces: lost.name });
    await deployment.until(
      'the lost member is removed',
      () => !isMember(deployment.leader.core.learner.membership, lost.name),
    );
  },

  'slower node': addSlowerNode(false),
  'slower node with clients': addSlowerNode(true),

  split: async (deployment, { instances }, round) => {
    const { length } = deployment.map.shards;
    await deployment.request({ type: 'split', at: `a/${instances[0].name}/large/${round + 2}` });
    await deployment.until('the shard has split', () => deployment.map.shards.length > length);
  },

  compaction: async (deployment, { instances: [{ store }] }) => {
    const { revision } = await store.put('compaction', '');
    await deployment.sleep(200); // a watch that has yet to reach the revision may fail
    await store.compact(revision);
    await assert.rejects(store.get('compaction', { revision: revision - 1 }), { code: 'compacted' });
    await deployment.sleep(2_200); // shards delete their history after two seconds
  },

  'hash check': async (deployment) => {
    const wanted = deployment.completedHashChecks + 1 + deployment.map.shards.length;
    await deployment.until('the groups are compared', () => deployment.completedHashChecks >= wanted);
  },

  /** All members are partitioned from each other, for slightly longer than a lease's TTL. */
  outage: async (deployment) => {
    const names = deployment.members.map(({ name }) => name);
    const cut = deployment.simulation.partition(names.flatMap((from) => names.map((to) => [from, to] as const)));
    await deployment.sleep(OUTAGE_MS);
    deployment.simulation.heal(cut);
    await deployment.sleep(2_000); // longer than a failover, so that consecutive outages stay separate
  },

  /** Members read no wall clock, so this simulates the worse case: the leader's monotonic clock stops for a while. */
  'clock set back': async (deployment) => {
    deployment.simulation.jumpClock(deployment.leader.name, -CLOCK_STEP_MS);
    await deployment.sleep(CLOCK_STEP_MS);
  },

  /** A client watches and reads far more than its link can carry, and then disconnects. */
  'slow caller': async (deployment) => {
    const { name, store } = deployment.addInstance();
    const links = deployment.members.map((member) => [member.name, name] as const);
    deployment.simulation.degrade(links, { loss: 0, extraMs: 100, bytesPerSecond: MIB });
    await store.put(`t/${name}/holder`, 'x', { lease: await store.lease(LEASE_TTL_SECONDS) });
    void Promise.allSettled(
      [store.watch({ prefix: 'a/' }), store.range({ prefix: 'a/' })].map((all) => Array.fromAsync(all)),
    );
    await deployment.sleep(2_000);
    await store.close();
    await deployment.sleep(10);
  },

  /** A client abandons transactions on another instance's keys, and sends requests that are refused. */
  'failing caller': async (deployment, { instances: [{ name }] }) => {
    const fail: Activity = async (instance, load) => {
      for (let copy = 0; copy < 5; copy += 1) await giveUpTransactions({ ...instance, name }, load);
      load.repeat(10, () => load.measure('put', () => instance.store.put(`k/${name}/account`, '', { lease: 404n })));
    };
    const caller = new Load(deployment, { instances: 1, operations: {}, activities: [fail] });
    await deployment.sleep(2_000);
    await caller.stop();
    for (const { error } of caller.samples) assert.match(String(error), /lease/);
  },

  'ten times the instances': async (deployment, { instances, samples }) => {
    const { 'large put': _, ...operations } = OPERATIONS;
    const workload = { instances: 9 * instances.length, operations, activities: [watchChanges, holdLease] };
    const added = new Load(deployment, workload, samples);
    await deployment.sleep(1_500);
    await added.stop();
  },
} satisfies Record<string, Event>;

export type EventName = keyof typeof EVENTS;
