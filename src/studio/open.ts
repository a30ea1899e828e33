import { equal } from '../kernel/data/equal.ts';
import { replayTrace } from '../kernel/traces/replay.ts';
import { parseTrace, type Trace, type TraceStep } from '../kernel/traces/trace.ts';
import { explanationOf } from '../lab/course/explanation.ts';
import { isOfOtherVersion } from '../lab/scenarios/other-version.ts';
import type { WorldState } from '../runtimes/check/process/layout.ts';
import type { ProcessModel } from '../runtimes/check/process/process-model.ts';
import { runOfTrace, stepsOf, traceOfRun } from '../runtimes/check/process/run-trace.ts';
import { STORE } from '../store/verification/scenarios/system.ts';
import { LabRun } from './lab/lab-run.ts';
import type { Solution } from './lab/solution.ts';
import { checkedModule, type Loader, tracedProtocol } from './loader.ts';
import { goToLinked } from './position.ts';
import type { LinkedEdit, LinkedPlace, RunLink } from './run-link.ts';
import type { Checkpoint } from './runs/branch.ts';
import { Branches } from './runs/branches.ts';
import { ListedRun } from './runs/listed-run.ts';
import { RecordedStatesRun } from './runs/recorded-states-run.ts';
import type { Branch, Run } from './runs/run.ts';
import { checkedSystem, type ProtocolModule, type StudioModel, type System, simulatedSystem } from './runs/system.ts';

/**
 * Opens the run and step that a link names. `simulate` is called for links with a seed, and can be slow.
 * @param connect  returns the solution that the site runs for its own trace, if any. An embedded trace never gets one
 */
export async function openLink(
  link: RunLink,
  loader: Loader,
  simulate: (name: string, seed: number) => Promise<Trace>,
  connect: () => Promise<Solution | null> = async () => null,
): Promise<Branches> {
  const { run: name, seed, edits, trace } = link;
  const run = await opened();
  await goToPlace(run, link);
  return run;

  async function opened(): Promise<Branches> {
    if (trace !== null) return openTrace(parseTrace(trace), loader);
    if (name === null)
      throw new Error('the studio link does not say what to open: it must have a run= or trace= parameter');
    if (name.endsWith('.trace')) {
      // Connecting records a solution's initial state again if its files have changed, so it comes first.
      const solution = await connect();
      return openTrace(parseTrace(await loader.text(name)), loader, solution);
    }
    if (seed !== null) return openTrace(await simulate(name, seed), loader);
    return startRun(name, await checkedModule(name, loader), startNumberOf(edits));
  }
}

/**
 * Rebuilds the branches that a link stores, unless the run has them already, and goes to the link's step. Returns those
 * branches, in the link's order.
 */
export async function goToPlace(run: Run, place: LinkedPlace): Promise<readonly Branch[]> {
  const followFromRoot = async (edits: readonly LinkedEdit[]): Promise<void> => {
    run.goTo(0, run.branches[0]);
    if (run instanceof LabRun) await run.follow(edits);
    else follow(run, edits);
  };
  const linked: Branch[] = [];
  for (const edits of place.branches) {
    // If the protocol has been edited, another branch ends at its first event that is no longer enabled.
    await followFromRoot(edits).catch(() => {});
    linked.push(run.branch);
  }
  await followFromRoot(place.edits);
  goToLinked(run, place);
  return linked;
}

/** Opens a protocol, and executes the choices that a link stores. */
export function editedRun(subject: string, module: ProtocolModule, edits: readonly LinkedEdit[]): Branches {
  const run = startRun(subject, module, startNumberOf(edits));
  follow(run, edits);
  return run;
}

/** Returns which initial state a link's edits select, counted from 1. */
export function startNumberOf([first]: readonly LinkedEdit[]): number {
  return first?.name.startsWith(START) === true ? Number(first.name.slice(START.length)) : 1;
}

/**
 * Placeholder for the protocol name (`header.subject`) of a trace that was recorded by another Coterie version, if the
 * protocol's module no longer exists.
 */
export const MISSING_MODULE = '(missing module)';

/**
 * Opens a trace, loading the protocol that its header names. If the trace was recorded by another Coterie version and
 * now replays differently, it opens as a `ListedRun`, whose steps can be read but not executed.
 */
export async function openTrace(trace: Trace, loader: Loader, solution: Solution | null = null): Promise<Branches> {
  const explanation = explanationOf(trace);
  if (explanation !== null) return new LabRun(trace, explanation, solution);
  if (trace.header.hasStates === true) return new RecordedStatesRun(trace);
  if (!isOfOtherVersion(trace.header)) return openExecuted(trace, loader);
  if (trace.header.subject === MISSING_MODULE) return new ListedRun(trace);
  // Load the module outside the `try`: if loading fails or the user declines to run it, that must be reported as an
  // error and not treated as a difference between versions.
  if (trace.header.subject !== STORE) await loader.module(trace.header.subject);
  try {
    const run = await openExecuted(trace, loader);
    return replayTrace(trace, run.system.nodes).type === 'same' ? run : new ListedRun(trace);
  } catch {
    return new ListedRun(trace);
  }
}

async function openExecuted(trace: Trace, loader: Loader): Promise<Branches> {
  const { origin, subject } = trace.header;
  if (origin === 'check') return openFound(trace, await checkedModule(subject, loader));
  return openRecorded(trace, simulatedSystem(await tracedProtocol(trace.header, loader)));
}

/**
 * Replays the user's choices (`edits`) that are stored in a studio link. Throws if a chosen event is no longer possible
 * at its step.
 */
function follow(run: Run, edits: readonly LinkedEdit[]): void {
  for (const { at, name } of edits) {
    if (name.startsWith(START)) continue; // this edit selects the initial state, which `startRun` has already done
    if (at !== null) run.goTo(at);
    const steps = /^on:(\d+)$/.exec(name)?.[1];
    if (steps === undefined) run.take({ name });
    else run.runRandomly(Number(steps));
  }
}

/**
 * Opens a protocol in its initial state, as an untimed run of the model checker's model.
 * @param number  which initial state to open, counted from 1, if processes make choices as they start
 */
export function startRun(subject: string, module: ProtocolModule, number = 1): Branches {
  const system = checkedSystem(module);
  const start = [...system.model.initial()][number - 1];
  if (start === undefined)
    throw new Error(`the protocol has no initial state number ${number}: it may have changed since the link was made`);
  const trace = traceOfRun(system.model, { start, steps: [] }, { subject });
  const run = new Branches(system, trace, [{ at: trace.steps.length, state: start }], true);
  if (number > 1) run.branch.edits.push({ at: 0, name: `${START}${number}` });
  return run;
}

const START = 'start:';

/** Opens a protocol in the initial state that corresponds to `start`, a state of another model of the same protocol. */
export function startLike<H>(
  subject: string,
  module: ProtocolModule,
  model: ProcessModel<H>,
  start: WorldState,
): Branches {
  const stepsOf = (of: ProcessModel<H> | StudioModel, from: WorldState): readonly TraceStep[] =>
    traceOfRun(of as ProcessModel<unknown>, { start: from, steps: [] }, { subject }).steps;
  const other = checkedSystem(module).model;
  const isIt = (each: WorldState): boolean => equal(stepsOf(other, each), stepsOf(model, start));
  return startRun(subject, module, 1 + [...other.initial()].findIndex(isIt));
}

/** Opens a counterexample from the model checker. Throws if the protocol can no longer produce that run. */
export function openFound(trace: Trace, module: ProtocolModule): Branches {
  const system = checkedSystem(
    module,
    trace.steps.some((step) => 'corrupted' in step),
  );
  const { start, steps } = runOfTrace(system.model, trace);
  let at = trace.steps.filter((step) => step.at === 0).length;
  const seen: Checkpoint[] = [{ at, state: start }];
  let before = start;
  for (const { action, state } of steps) {
    at += stepsOf(system.model.cache, before, action, 0).length;
    seen.push({ at, state });
    before = state;
  }
  if (at < trace.steps.length) seen.push({ at: trace.steps.length, state: null });
  return new Branches(system, trace, seen, false);
}

/** Opens a trace recorded by the simulator or by a real member. */
export function openRecorded(trace: Trace, system: System): Branches {
  return new Branches(system, trace, null, false);
}
