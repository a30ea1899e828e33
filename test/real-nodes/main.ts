/**
 * A fault-injection test of five real nodes, in the manner of Jepsen. It runs inside the sandbox (`sandbox.ts`).
 *
 * 1. Clients start, and the store is sharded under their load.
 * 2. Each round injects one fault while a range is split or merged, and then waits for the cluster to recover.
 *    With `upgrade`, the nodes start on the previous release, and one is upgraded before each round.
 * 3. The clients' observations are checked (`verdict.ts`).
 */
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../src/exports/coterie.ts';
import { Random } from '../../src/exports/kernel.ts';
import { RealCluster } from './cluster.ts';
import { FAULTS, reshard, type Step } from './faults.ts';
import type { RunOptions } from './sandbox.ts';
import { awaitRaisedFormat, previousProgram, upgradeNextNode } from './upgrade.ts';
import { findViolation } from './verdict.ts';
import { Workload } from './workload.ts';

const SHARDING_FLAGS = ['--at', 'g,n,u', '--split-size', '96KiB', '--dead-after', '15s'];

const { seed, durationMs, directory, upgrade }: RunOptions = JSON.parse(process.argv[2] ?? '');
const random = new Random(seed);
mkdirSync(directory, { recursive: true });
const cluster = new RealCluster(directory, upgrade ? await previousProgram() : undefined);
let roundCount = 0;

function log(text: string): void {
  console.log(`${new Date().toISOString().slice(11, 23)}  ${text}`);
}

/** Yields faults without end. Each pass has every kind once. */
function* shuffledFaults(): Generator<Step> {
  for (;;) yield* random.shuffle(Object.values(FAULTS));
}

async function runRound(workload: Workload, fault: Step): Promise<void> {
  const index = roundCount++;
  const round = { cluster, overview: await cluster.healthy(), random: random.fork(`round ${index}`), log };
  await Promise.all([fault(round), reshard(round, index % 2 === 0 ? 'split' : 'merge')]);
  workload.throwIfFailed();
  for (const { unexpectedExit } of cluster.allNodes) if (unexpectedExit !== null) throw new Error(unexpectedExit);
}

async function upgradeBetweenFaults(workload: Workload): Promise<void> {
  for (const fault of shuffledFaults()) {
    await upgradeNextNode(cluster, log);
    await runRound(workload, fault);
    if (cluster.outdatedNodes.length === 0) return awaitRaisedFormat(cluster, log);
  }
}

async function injectFaults(workload: Workload): Promise<void> {
  const endsAt = performance.now() + durationMs;
  if (upgrade) await upgradeBetweenFaults(workload);
  const roundCountMin = roundCount + Object.keys(FAULTS).length;
  for (const fault of shuffledFaults()) {
    await runRound(workload, fault);
    if (roundCount >= roundCountMin && performance.now() >= endsAt) return;
  }
}

async function run(): Promise<void> {
  log(`seed ${seed}: starting ${cluster.nodes.length} nodes`);
  await cluster.startAll();
  await cluster.run(['get', 'ready']);
  await using store = connect(cluster.endpoints);
  const workload = new Workload(() => cluster.endpoints, (await store.status()).revision + 1, random.fork('workload'));
  await cluster.run(['shards', 'grow', ...SHARDING_FLAGS], async () => (await cluster.overview()).version > 0);
  await injectFaults(workload);
  const { groups } = await cluster.healthy();
  const observations = await workload.finish();
  const { transactions, changes } = observations;
  writeFileSync(join(directory, 'transactions.json'), JSON.stringify(transactions));
  const violation = findViolation(observations);
  if (violation !== null) throw new Error(violation);
  const outcomes = [...Map.groupBy(transactions, ({ outcome }) => outcome)];
  const counts = outcomes.map(([outcome, { length }]) => `${length} ${outcome}`).join(', ');
  log(
    `passed. Transactions (${counts}) are strictly serializable, and the watch delivered all ${changes.length} changes`,
  );
  log(`${groups.length} groups are left of the ${Math.max(...groups.map(({ group }) => group))} that were created`);
}

try {
  await run();
  process.exit(0);
} catch (error) {
  console.error(error);
  await Promise.all(cluster.allNodes.map((node) => node.kill()));
  for (const { name, data, unexpectedExit } of cluster.allNodes) {
    if (unexpectedExit !== null) console.error(unexpectedExit);
    if (existsSync(data))
      cpSync(data, join(directory, name), { recursive: true, filter: (path) => !path.endsWith('.sock') });
  }
  console.error(`seed ${seed} failed. The nodes' logs and data are in ${directory}`);
  process.exit(1);
}
