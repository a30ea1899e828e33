/** Finds the most common cause of a run without progress: a node that nothing but a message can wake. */
import type { NodeId } from '../../kernel/address.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { grouped } from '../../runtimes/check/counted.ts';
import type { LabTest } from './lab.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import { nodeStateOf } from './snapshot.ts';

const NODES_SHOWN = 4;

interface EndedTimer {
  readonly name: string;
  readonly end: 'fired' | 'was cancelled';
  readonly atMs: number;
}

/**
 * Returns a sentence for each running node whose lack of a timer may have stopped the run: first the nodes that owe a
 * reply, and then the servers. An idle client needs no timer. A server may need none either, so one that has never set a
 * timer is named only if the test waited for something other than a reply, such as a view.
 */
export function describeStoppedTimers({ simulation, application }: SimulatedCluster, { nodes }: LabTest): string[] {
  const { pending } = application;
  const stopped = Object.keys(nodes)
    .filter((node) => simulation.isUp(node) && nodeStateOf(simulation, node).timers.length === 0)
    .map((node) => ({ node, last: lastTimerOf(node, simulation.trace.steps) }));
  const silent = stopped.filter(({ node }) => pending.has(node));
  const servers = stopped
    .filter(({ node }) => !pending.has(node) && nodes[node]?.role !== 'client')
    .filter(({ last }) => last !== null || pending.size === 0);
  return [...silent, ...servers].slice(0, NODES_SHOWN).map(({ node, last }) => {
    return `${node} has no timer left, so only a message can make it act: ${describeEnd(last)}.`;
  });
}

function describeEnd(timer: EndedTimer | null): string {
  if (timer === null) return "it has set none, and the language's own timers do not count";
  const end = `'${timer.name}' ${timer.end} at ${grouped(Math.round(timer.atMs))} ms`;
  return timer.end === 'fired' ? `${end}, and was not set again` : end;
}

/** Returns the timer that ended last since the node's boot, or null. */
function lastTimerOf(node: NodeId, steps: readonly TraceStep[]): EndedTimer | null {
  let last: EndedTimer | null = null;
  for (const step of steps) {
    if (!('process' in step) || step.process !== node) continue;
    const { event, effects, at: atMs } = step;
    if (event.type === 'start') last = null;
    for (const effect of effects)
      if (effect.type === 'cancelTimer') last = { name: String(effect.timer), end: 'was cancelled', atMs };
    if (event.type === 'timer') last = { name: String(event.timer), end: 'fired', atMs };
  }
  return last;
}
