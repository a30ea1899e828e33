/** Runs one seed: installs a service, deploys it under load, and checks the result. */
import assert from 'node:assert/strict';
import { Random } from '../../../src/kernel/random.ts';
import { Simulation } from '../../../src/runtimes/sim/simulation.ts';
import { HostingMachine, RELIABLE } from '../../../src/store/simulated/machine.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { excuseLostQuorum, excuseRefusal, excuseStuckDeploy } from './exceptions.ts';
import type { World } from './host.ts';
import { PeerNetwork } from './peer-network.ts';
import { type Plan, randomPlan, StuckError, Supervisor } from './supervisor.ts';
import { SHARD_BOUNDS, Writer } from './writer.ts';

const RUN_MS_MAX = 3_600_000;

export interface Violation {
  readonly check: 'lost write' | 'lost quorum' | 'refusal' | 'stuck deploy' | 'error';
  readonly details: string;
  /** Name of the documented exception that allows this failure, or null. */
  readonly excuse: string | null;
}

export interface Outcome {
  readonly violations: readonly Violation[];
  /** Number of acknowledged writes that were verified at the end. */
  readonly checkedWrites: number;
  readonly log: readonly string[];
}

/** Returns whether a seed uses a sharded store, as every third seed does. */
export function isSharded(seed: number): boolean {
  return seed % 3 === 0;
}

/** Returns a simulation without hosts, whose events go to `log`. */
export function createWorld(seed: number, log: string[]): World {
  const simulation = new Simulation({
    seed,
    machine: HostingMachine,
    nodes: new Map(),
    network: RELIABLE,
    paranoid: false,
    checkDeterminism: false, // members and clients run outside the handlers
  });
  const time = new VirtualTime(simulation);
  return {
    time,
    random: new Random(`supervisor/${seed}`),
    network: new PeerNetwork(time),
    log: (line) => log.push(`${(simulation.nowMs / 1_000).toFixed(3)} ${line}`),
  };
}

export async function runSeed(seed: number): Promise<Outcome> {
  const log: string[] = [];
  const world = createWorld(seed, log);
  const plan = randomPlan(world.random, isSharded(seed));
  log.push(JSON.stringify(plan));
  const result = await world.time
    .run(deployAndCheck(plan, world), RUN_MS_MAX)
    .catch((error) => ({ violations: [{ check: 'error', details: error.stack, excuse: null }], checkedWrites: 0 }));
  return { ...result, log };
}

async function deployAndCheck(plan: Plan, world: World): Promise<Omit<Outcome, 'log'>> {
  const supervisor = new Supervisor(plan, world);
  await supervisor.install();
  if (isSharded(world.time.simulation.seed)) await shard(supervisor, world);
  const writer = new Writer(supervisor, world);
  assert.ok(await writer.writesEverywhere(), 'the new store must take writes');
  const stuck = await writer.during(supervisor.deploy()).catch((error) => {
    if (error instanceof StuckError) return error;
    throw error;
  });

  let hasQuorum = await writer.writesEverywhere();
  const violations: Violation[] = supervisor.refusals.map((refusal) => ({
    check: 'refusal',
    details: refusal.error.message,
    excuse: excuseRefusal(refusal),
  }));
  if (hasQuorum && stuck)
    violations.push({ check: 'stuck deploy', details: stuck.message, excuse: excuseStuckDeploy(supervisor) });
  if (!hasQuorum) {
    violations.push({
      check: 'lost quorum',
      details: 'a group takes no write',
      excuse: excuseLostQuorum(supervisor, plan),
    });
    world.log('the quorum is lost: starting the directories that were kept, as the manual advises');
    for (const host of supervisor.hosts) if (host.state === 'stopped' && host.data !== null) supervisor.start(host);
    hasQuorum = await writer.writesEverywhere();
  }
  if (!hasQuorum) return { violations, checkedWrites: 0 };
  for (const key of await writer.findLostKeys()) violations.push({ check: 'lost write', details: key, excuse: null });
  return { violations, checkedWrites: writer.acknowledged.length };
}

export async function shard({ hosts: [{ member }] }: Supervisor, { time }: World): Promise<void> {
  const wish = { type: 'grow', settings: { bounds: SHARD_BOUNDS } };
  assert.equal(await member.run({ type: 'wish', wish }, { timeoutMs: 60_000 }), null);
  const isDone = ({ shards, splits }) => shards.length > 0 && splits.length === 0;
  while (!isDone(member.core.machine.state.map)) await time.sleep(100);
}
