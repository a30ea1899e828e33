/** The runs of a test's fault points. See definition.ts. */
import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { Random } from '../../../kernel/random.ts';
import type { TraceStep } from '../../../kernel/traces/trace.ts';
import { bodyText } from '../../external/reply.ts';
import { INSTANT_MS } from '../adversary.ts';
import type { Cluster } from '../cluster.ts';
import type { LabTest } from '../lab.ts';
import type { RunPlan, SimulatedCluster } from '../simulated-cluster.ts';
import type { FaultScenario, PointFault } from './definition.ts';
import { type Arrival, FirstArrivals } from './first-arrivals.ts';
import { selectPairs } from './selection.ts';

type Script = NonNullable<RunPlan['script']>;

/** Yields the runs that list the points, and then those with a fault. Each must have run before the next is taken. */
export function* faultPointRuns(
  { name, nodes, seeds = 1, faultPoints }: LabTest,
  gradingSeed: number | undefined,
): Generator<{ readonly seed: number; readonly script: Script }> {
  if (faultPoints === undefined) return;
  const { scenarios, faults, withinMs, isPoint = () => true, runsMax } = faultPoints;
  const isServer = (node: NodeId): boolean => (nodes[node]?.role ?? 'client') !== 'client';
  const watch: Watch = { isServer, withinMs };

  const points = [];
  for (const [index, scenario] of scenarios.entries()) {
    const seed = seeds + index + 1;
    let arrivals: readonly Arrival[] = [];
    const script: Script = (cluster, asSeenByTest) => {
      scenario.start(asSeenByTest);
      arrivals = runUntilArrival(cluster, watch, null);
    };
    yield { seed, script };
    for (const { from, to, hasEffects, kind, category } of arrivals) {
      const [sender, receiver] = [nodes[from], nodes[to]];
      if (sender && receiver && isPoint({ sender, receiver, hasEffects }))
        points.push({ seed, scenario, kind, category });
    }
  }
  for (const { point, fault } of selectPairs(points, faults, runsMax, new Random(`${name}/${gradingSeed ?? ''}`)))
    yield { seed: point.seed, script: withFault(point.scenario, watch, point.kind, fault) };
}

interface Watch {
  readonly isServer: (node: NodeId) => boolean;
  readonly withinMs: number;
}

/** Runs until the first arrival of a kind, or with null for the whole time. Returns the first arrivals until then. */
function runUntilArrival(cluster: SimulatedCluster, { isServer, withinMs }: Watch, kind: string | null): Arrival[] {
  const { steps } = cluster.simulation.trace;
  const arrivals = new FirstArrivals(isServer, steps);
  cluster.runUntil(() => {
    arrivals.read(steps);
    return arrivals.found.at(-1)?.kind === kind;
  }, withinMs);
  return arrivals.found;
}

function withFault(scenario: FaultScenario, watch: Watch, kind: string, fault: PointFault): Script {
  return (cluster: SimulatedCluster, asSeenByTest: Cluster) => {
    const context = scenario.start(asSeenByTest);
    const { steps } = cluster.simulation.trace;
    const [stepsBeforeEvent, sentBeforeEvent] = [steps.length, cluster.messages.length];
    const arrival = runUntilArrival(cluster, watch, kind).at(-1);
    // Shrinking may have left out the request that causes the message.
    if (arrival?.kind !== kind) return;
    const { from, to, message } = arrival;
    cluster.faultPoint = {
      stepsBefore: steps.length,
      atMs: cluster.nowMs,
      arrival: `${to} has just received '${message.type}' from ${from}`,
      event: scenario.event,
      fault: fault.description,
    };
    const arrived = new Set(steps.slice(stepsBeforeEvent).flatMap(keyOfArrival));
    const keys = cluster.messages.map((each) => keyOf(each.from, each.to, each.json));
    const observed = asSeenByTest.messages[keys.lastIndexOf(keyOf(from, to, bodyText(message)))];
    assert(observed !== undefined, `'${message.type}' has arrived at ${to}, but ${from} has not sent it`);
    const beforeEvent = asSeenByTest.messages.slice(0, sentBeforeEvent);
    const beforePoint = asSeenByTest.messages.filter(
      (_, index) => index < sentBeforeEvent || arrived.has(keys[index] ?? ''),
    );
    cluster.runFor(INSTANT_MS);
    cluster.stopSubmitting();
    const random = cluster.random.fork(`${kind} ${fault.description}`);
    fault.run(asSeenByTest, { message: observed, beforeEvent, beforePoint, random }, context);
  };
}

function keyOfArrival(step: TraceStep): string[] {
  if (!('process' in step) || step.event.type !== 'message') return [];
  return [keyOf(step.event.from, step.process, bodyText(step.event.message))];
}

function keyOf(from: NodeId, to: NodeId, json: string): string {
  return `${from} ${to} ${json}`;
}
