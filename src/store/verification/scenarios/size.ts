import { NODES_MAX, OPERATIONS_MAX, requireAtMost, STORE_TIME_MS_MAX } from '../../../lab/scenarios/limits.ts';
import { checkFaultCount } from '../../../lab/scenarios/setting.ts';
import type { StoreScenario } from './scenario.ts';

/** Rejects a store scenario if the largest run that it can generate would exceed a limit. */
export function checkSize(scenario: StoreScenario): void {
  const { nodes, membership, workload, requests, shards, faults, durationMs } = scenario;
  const nodeCount = largest(nodes.map((names) => names.length)) + (membership?.spares.length ?? 0);
  requireAtMost(nodeCount, NODES_MAX, 'nodes', 'name fewer nodes or spares');

  const faultsEndMs = largest(
    faults.map(({ fault }) => ('atMs' in fault ? fault.atMs : 0) + ('forMs' in fault ? fault.forMs : 0)),
  );
  const endMs = Math.max(durationMs, faultsEndMs);
  requireAtMost(endMs, STORE_TIME_MS_MAX, 'ms of simulated time', "lower durationMs, or a fault's atMs or forMs");

  let operationsPerMs = largest(workload.clients) / smallest(workload.thinkMs);
  const others = shards ?? requests;
  if (others !== null) operationsPerMs += largest(others.clients) / smallest(others.thinkMs);
  if (shards !== null) operationsPerMs += 1 / shards.wishGapMs;
  if (membership !== null) operationsPerMs += 1 / membership.meanGapMs;
  const remedy = 'lower clients or durationMs, or raise thinkMs';
  requireAtMost(operationsPerMs * durationMs, OPERATIONS_MAX, 'operations for each seed', remedy);
  checkFaultCount(scenario);
}

function largest(values: readonly number[]): number {
  return values.reduce((a, b) => Math.max(a, b), 0);
}

function smallest(values: readonly number[]): number {
  return values.reduce((a, b) => Math.min(a, b));
}
