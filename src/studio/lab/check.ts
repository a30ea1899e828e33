/**
 * "Check from here" for a lab's run. The server runs the search of `lab test`, which cannot be interrupted, so the page
 * asks for a series of short searches, and the user can stop between them.
 */
import { address, type NodeId } from '../../kernel/address.ts';
import { snapshotOf } from '../../kernel/traces/recorded-state.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { APP } from '../../lab/course/lab.ts';
import { counted } from '../../runtimes/check/counted.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import { type LabRun, PERMANENT } from './lab-run.ts';
import type { NextEvents } from './next-events.ts';
import type { RecordedNode, SearchRequest, Solution } from './solution.ts';

export type LabCheckOutcome =
  | { readonly type: 'found'; readonly steps: readonly TraceStep[] }
  /** `description` says what was explored. */
  | { readonly type: 'nothing'; readonly description: string };

/** The limits of the successive breadth-first searches. */
const STATES = [2_000, 20_000];
const WALK_ROUNDS = 8;
const WALKS = { walks: 25, depth: 80 };
/** The model checker's limit on inputs. */
const REQUESTS_MAX = 30;

/** Yields the number of states that have been explored so far. */
export async function* checkSolution(
  run: LabRun,
  from: NextEvents,
  budgets: Budgets,
): AsyncGenerator<number, LabCheckOutcome, void> {
  const solution = run.requireSolution();
  const { timers = Number.POSITIVE_INFINITY, crashes = 0, duplicates = 0, corruptions = 0 } = budgets;
  const pending = from.requests.slice(0, REQUESTS_MAX);
  const requests = Object.fromEntries(
    Array.from(
      Map.groupBy(pending, ({ node }) => node),
      ([node, events]) => [node, events.map(({ body }) => body)],
    ),
  );
  const crashing = crashingNodes(run, solution);
  const scope = { requests, timers, crashes, crashing, duplicates, corruptions };
  const start = { ...systemAt(run, from), events: from.history };
  const focus = focusOf(run, from);
  let explored = 0;
  const search = async (
    limits: Pick<SearchRequest['options'], 'states' | 'walks' | 'depth'>,
    only: Focus | null,
    seed = 0,
  ): Promise<{ readonly states: number; readonly steps: readonly TraceStep[] | null }> => {
    const options = { ...scope, ...limits, ...only?.options };
    const response = await solution.search({ ...start, options, links: only?.links ?? null, seed });
    explored += response.states;
    return response;
  };
  const faults = [
    timers === Number.POSITIVE_INFINITY ? 'any number of timers' : counted(timers, 'timer'),
    counted(duplicates, 'duplicate'),
    ...(corruptions > 0 ? [counted(corruptions, 'corruption')] : []),
    crashes === 0 ? 'no crash' : `${countedCrashes(crashes)} of ${crashing.join(', ')}`,
  ];
  const bounds = `Explored with ${counted(pending.length, 'further request')} of the test, any loss or delay, and up to ${faults.join(', ')}. Only wrong replies and errors were searched for: run 'lab test' to check progress and costs.`;
  const origin = `step ${from.at.toLocaleString('en')}`;
  const nothingIn = (extent: string): LabCheckOutcome => ({
    type: 'nothing',
    description: `${describeNothingFound(run, from, budgets, extent)} ${bounds}`,
  });

  for (const limit of STATES) {
    for (const only of [...focus, null]) {
      const { states, steps } = await search({ states: limit }, only);
      if (steps !== null) return { type: 'found', steps };
      if (only === null && states < limit)
        return nothingIn(`any of ${counted(states, 'state')} reachable from ${origin}`);
      yield explored;
    }
  }
  for (let round = 0; round < WALK_ROUNDS; round += 1) {
    const { steps } = await search({ states: 1, ...WALKS }, round % 2 === 0 ? (focus[0] ?? null) : null, round);
    if (steps !== null) return { type: 'found', steps };
    yield explored;
  }
  const walks = counted(WALK_ROUNDS * WALKS.walks, 'random walk');
  return nothingIn(
    `the first ${counted(Math.max(...STATES), 'state')} or in ${walks} from ${origin}, which is the search's limit`,
  );
}

/** A search that finds nothing must not seem to refute the failure that its branch is known to have. */
function describeNothingFound(run: LabRun, { branch, at }: NextEvents, budgets: Budgets, extent: string): string {
  const failure = run.failureOf(branch);
  if (failure === null) return `No violation in ${extent}.`;
  const { property, step, shownStep } = failure;
  const isSearchedFor = PERMANENT.includes(property);
  const why = isSearchedFor
    ? whyOutOfReach(branch.trace.steps.slice(at, step), budgets)
    : 'The search does not look for this kind of failure.';
  if (branch === run.recorded && run.requireSolution().warning !== null)
    return `The edited solution has no wrong reply in ${extent}. That does not show that the recorded failure is fixed: run the test again. ${why}`;
  return `'${property}' still fails at step ${shownStep.toLocaleString('en')} of this run. ${why} The search found no other failure in ${extent}.`;
}

/** @param steps  the steps from the start of the search to the known failure */
function whyOutOfReach(steps: readonly TraceStep[], budgets: Budgets): string {
  const { timers = Number.POSITIVE_INFINITY, crashes = 0, duplicates = 0, corruptions = 0 } = budgets;
  const types = steps.map((step) => ('process' in step ? step.event.type : step.type));
  const limits: readonly (readonly [type: string, budget: number, describe: (count: number) => string])[] = [
    ['timer', timers, (count) => counted(count, 'timer')],
    ['crash', crashes, countedCrashes],
    ['duplicated', duplicates, (count) => counted(count, 'duplicate')],
    ['corrupted', corruptions, (count) => counted(count, 'corruption')],
  ];
  const exceeded = limits.flatMap(([type, budget, describe]) => {
    const used = types.filter((each) => each === type).length;
    return used > budget ? `${describe(used)} (budget: ${budget})` : [];
  });
  const needs = exceeded.length > 0 ? exceeded.join(' and ') : counted(steps.length, 'step');
  return `From the start of the search, the run takes ${needs} to fail, so check from a later step, or raise the fault budget.`;
}

function countedCrashes(count: number): string {
  return `${count} ${count === 1 ? 'crash' : 'crashes'}`;
}

function systemAt({ system }: LabRun, { state, scene }: NextEvents): Pick<SearchRequest, 'nodes' | 'inFlight'> {
  const { nodes, inFlight } = system.model.snapshot(state);
  const recorded = Array.from(nodes, ([node, { up, timers, local, records }]): [NodeId, RecordedNode] => {
    return [node, { up, timers, local, records, fields: snapshotOf(scene.replay.process(address(node)) ?? {}) }];
  });
  return { nodes: new Map(recorded), inFlight: inFlight.filter(({ from }) => from !== APP) };
}

/** Returns the nodes whose role crashes in the recorded run. If none does, returns the nodes that get no requests. */
function crashingNodes(run: LabRun, { roles }: Solution): NodeId[] {
  const crashed = run.recorded.trace.steps.flatMap((step) =>
    'node' in step && step.type === 'crash' ? step.node : [],
  );
  const asked = [...run.historyOf(run.recorded), ...run.requests].map(({ node }) => node);
  const hasRoleOf = (others: readonly NodeId[], node: NodeId): boolean =>
    others.some((other) => roles.get(other) === roles.get(node));
  return [...roles.keys()].filter((node) => (crashed.length > 0 ? hasRoleOf(crashed, node) : !hasRoleOf(asked, node)));
}

/** A restriction of a search, which lets it go deeper with the same number of states. */
interface Focus {
  readonly links: SearchRequest['links'];
  readonly options: Partial<SearchRequest['options']>;
}

/** Restricts a search to the links, timers and faults that the recorded run uses after the branch has left it. */
function focusOf({ recorded }: LabRun, { branch, at }: NextEvents): Focus[] {
  const rest = recorded.trace.steps.filter((step, index) => index >= at || step !== branch.trace.steps[index]);
  const links = new Map<string, readonly [NodeId, NodeId]>();
  const timersAt = new Set<NodeId>();
  for (const step of rest) {
    if (!('process' in step)) continue;
    const { process, event } = step;
    if (event.type === 'message') links.set(`${event.from} ${process}`, [event.from, process]);
    if (event.type === 'timer') timersAt.add(process);
  }
  const has = (type: string): boolean => rest.some((step) => 'type' in step && step.type === type);
  const options = {
    timersAt: [...timersAt],
    restarts: has('boot'),
    ...(!has('crash') && { crashes: 0 }),
    ...(!has('duplicated') && { duplicates: 0 }),
    ...(!has('corrupted') && { corruptions: 0 }),
  };
  return links.size === 0 ? [] : [{ links: [...links.values()], options }];
}
