/** Runs under random faults. The first two stay within what the handout requires a solution to survive. */
import { runWhileBusy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { type RandomFaultOptions, randomFaults } from '../../random-faults.ts';
import { CLIENTS, type Deployment, type Scenario, SERVERS, SETTLING_MS, VIEW_SERVICE } from './deployment.ts';

const FAULTS_MS = 5_000;
const REQUEST_GAP_MS = 150;
const UNRELIABLE = { loss: 0.1, duplication: 0.2, latency: { minMs: 1, meanMs: 25, maxMs: 400 } };
const LINK_FAULTS = ['partition', 'one-way', 'hold'] as const;

type Faults = Omit<RandomFaultOptions, 'durationMs'>;

/** Lets the clients work under the faults, and returns when these have ended and all delayed messages have arrived. */
function workUnder(cluster: Cluster, deployment: Deployment, schedules: readonly Faults[]): void {
  for (const faults of schedules) cluster.inject(randomFaults(cluster, { ...faults, durationMs: FAULTS_MS }));
  deployment.submitRandom(Math.min(4 * cluster.seed, 25), REQUEST_GAP_MS);
  cluster.runFor(FAULTS_MS);
  cluster.setNetwork({});
  cluster.stopSubmitting();
  cluster.runFor(UNRELIABLE.latency.maxMs);
}

export const RANDOM_RUNS: readonly Scenario[] = [
  {
    name: 'network-faults',
    description: 'Loss, duplication, reordering, partitions and pauses, from the start. Then the service must recover.',
    points: 5,
    seeds: 12,
    run(cluster, deployment) {
      cluster.setNetwork(UNRELIABLE);
      workUnder(cluster, deployment, [
        { nodes: [VIEW_SERVICE, ...SERVERS, ...CLIENTS], kinds: LINK_FAULTS, meanGapMs: 900 },
        { nodes: SERVERS, kinds: ['pause'], meanGapMs: 2_000, meanLengthMs: 1_000 },
      ]);
      cluster.finish(SETTLING_MS);
      deployment.readFromBackup(deployment.settleWithBackup());
    },
  },
  {
    name: 'one-survivor',
    description: 'The primary or the backup stays healthy, while the other servers crash and links fail at random.',
    points: 5,
    seeds: 10,
    run(cluster, deployment) {
      const { primary, backup } = deployment.start();
      const others = SERVERS.filter((server) => server !== (cluster.seed % 2 === 1 ? backup : primary));
      workUnder(cluster, deployment, [
        { nodes: others, kinds: ['crash', 'crash', 'pause'], meanGapMs: 600, meanLengthMs: 400 },
        { nodes: [...SERVERS, ...CLIENTS], kinds: LINK_FAULTS, meanGapMs: 1_200, meanLengthMs: 500 },
        { nodes: [VIEW_SERVICE, ...others], kinds: LINK_FAULTS, meanGapMs: 1_200, meanLengthMs: 700 },
      ]);
      cluster.finish(SETTLING_MS);
      deployment.readFromBackup(deployment.settleWithBackup());
    },
  },
  {
    name: 'all-faults',
    description: 'Every kind of fault, at any server. The service may stop, but no reply may be wrong.',
    points: 5,
    seeds: 12,
    run(cluster, deployment) {
      deployment.start();
      cluster.setNetwork(UNRELIABLE);
      workUnder(cluster, deployment, [
        { nodes: [VIEW_SERVICE, ...SERVERS, ...CLIENTS], kinds: LINK_FAULTS, meanGapMs: 1_000 },
        { nodes: SERVERS, kinds: ['crash', 'crash', 'pause'], meanGapMs: 1_000, meanLengthMs: 300 },
      ]);
      deployment.submitRandom(3);
      runWhileBusy(cluster, CLIENTS, SETTLING_MS);
    },
  },
];
