/** Model checks a solution from a state that a simulation has reached. */

import { address, type NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { explore } from '../../runtimes/check/explore.ts';
import type { Model } from '../../runtimes/check/model.ts';
import type { Action } from '../../runtimes/check/process/action.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { NodeState, Seen } from '../../runtimes/check/process/node-state.ts';
import type { Input } from '../../runtimes/check/process/options.ts';
import { type ProcessModel, processModel } from '../../runtimes/check/process/process-model.ts';
import { stepsOf } from '../../runtimes/check/process/run-trace.ts';
import type { Violation } from '../../runtimes/check/result.ts';
import type { SearchOptions } from './cluster.ts';
import { type ClientEvent, checkDestination, checkHistory, checkReply, pendingRequest } from './history.ts';
import { APP, type Body, type Lab, type LabTest, type TestFailure } from './lab.ts';
import { programFailure } from './solution.ts';

/** The state from which a search starts. */
export interface SearchStart {
  readonly lab: Lab;
  readonly test: LabTest;
  readonly definitions: ReadonlyMap<NodeId, NodeDefinition>;
  readonly nodes: ReadonlyMap<NodeId, NodeState>;
  readonly inFlight: readonly SentMessage[];
  readonly events: readonly ClientEvent[];
  readonly nowMs: number;
  readonly seed: number;
}

export interface SearchOutcome {
  /** Distinct states of the breadth-first search, plus those of the walks. */
  readonly states: number;
  /** The violation, with the steps that lead from the start to it, one millisecond apart. */
  readonly found: { readonly failure: TestFailure; readonly steps: readonly TraceStep[] } | null;
}

/** The history variable: what the application has seen since the start of the search. */
type Observed = readonly Seen[];

const WALK_DEPTH_DEFAULT = 60;
/** In a walk, a delivery or a request is this many times as likely as a timer or a fault, so that runs get somewhere. */
const PROGRESS_WEIGHT = 6;

export function search(start: SearchStart, options: SearchOptions): SearchOutcome {
  const system = new SearchedSystem(start, options);
  const { states, walks = 0, depth = WALK_DEPTH_DEFAULT } = options;
  const from = { start: system.startState, steps: [] };
  const results = [explore(system.model(1), { from, limits: { states } })];
  const isIncomplete = results.some(
    ({ verdict, cuts }) => verdict !== 'violated' && cuts.some(({ by }) => by === 'states'),
  );
  if (isIncomplete && walks > 0) {
    const walk = { type: 'walk', seed: start.seed, walks } as const;
    results.push(explore(system.model(PROGRESS_WEIGHT), { from, search: walk, limits: { depth } }));
  }
  const violation = results.flatMap(({ violations }) => violations)[0];
  return {
    states: results.reduce((sum, result) => sum + result.states, 0),
    found: violation === undefined ? null : system.explain(violation),
  };
}

class SearchedSystem {
  readonly startState: WorldState;
  readonly #start: SearchStart;
  readonly #options: SearchOptions;
  readonly #inputs: readonly Input[];
  readonly #model: ProcessModel<Observed>;
  /** Histories are interned, so each is judged once. */
  readonly #verdicts = new WeakMap<Observed, TestFailure | null>();

  constructor(start: SearchStart, options: SearchOptions) {
    const { requests = {}, timers = 0, duplicates = 0, corruptions = 0, crashes = 0, crashing } = options;
    this.#start = start;
    this.#options = options;
    this.#inputs = Object.entries(requests).flatMap(([node, bodies]) =>
      bodies.map((message) => ({ from: address(APP), to: address(node), message })),
    );
    this.#model = processModel<Observed>({
      nodes: start.definitions,
      inputs: this.#inputs,
      budgets: { timers, duplicates, corruptions, crashes },
      ...(crashing && { crashing }),
      history: { start: [], next: (observed, seen) => (seen.type === 'output' ? observed : [...observed, seen]) },
      invariants: { requirements: ({ history }) => this.#verdict(history)?.message ?? null },
    });
    const { nodes, inFlight } = start;
    this.startState = this.#model.stateOf({ nodes, inFlight, history: [], inputs: 0, cut: 0 });
  }

  /** Returns the model with only the allowed actions. Those that make progress are listed `weight` times. */
  model(weight: number): Model<WorldState, Action> {
    const actions = (state: WorldState): Action[] => {
      const allowed: Action[] = [];
      for (const action of this.#model.actions(state)) {
        if (!this.#isAllowed(state, action)) continue;
        for (let count = isProgress(action) ? weight : 1; count > 0; count -= 1) allowed.push(action);
      }
      return allowed;
    };
    return { ...this.#model, actions };
  }

  explain(violation: Violation<WorldState, Action>): NonNullable<SearchOutcome['found']> {
    assert(violation.type === 'invariant' || violation.type === 'error', `a search cannot violate a ${violation.type}`);
    const steps: TraceStep[] = [];
    let [state, atMs] = [violation.run.start, Math.ceil(this.#start.nowMs)];
    const record = (action: Action): void => {
      atMs += 1;
      const taken = stepsOf(this.#model.cache, state, action, atMs);
      steps.push(...taken, ...taken.flatMap(repliesReceived));
    };
    for (const step of violation.run.steps) {
      record(step.action);
      state = step.state;
    }
    if (violation.type === 'error' && violation.attempted?.type === 'failure') {
      record(violation.attempted);
      return { failure: programFailure(violation.attempted.error), steps };
    }
    // If the lab's own code threw during the search, it throws again here.
    const failure = this.#verdict(this.#model.world(state).history);
    assert(failure !== null, `the search reported a violation that its last state does not have: ${violation.reason}`);
    return { failure, steps };
  }

  #isAllowed(state: WorldState, action: Action): boolean {
    const { delivers, timersAt, restarts = true } = this.#options;
    const mayArrive = (message: SentMessage): boolean =>
      message.from === APP ? this.#isNextRequest(state, message) : (delivers?.(message.from, message.to) ?? true);
    if ('contents' in action) return mayArrive(action.contents);
    if (action.type === 'cut') return false;
    const { event, node } = action;
    if (event.type === 'deliver') return mayArrive(event.message);
    if (event.type === 'timer') return timersAt?.includes(node) ?? true;
    return event.type !== 'boot' || restarts;
  }

  /** Whether the receiver has answered all earlier requests, and this one is the next in its list. */
  #isNextRequest(state: WorldState, { to, message }: SentMessage): boolean {
    const { history } = this.#model.world(state);
    const sent = history.filter((seen) => seen.type === 'input' && seen.to === to).length;
    const replies = history.filter((seen) => seen.type === 'departed' && seen.message.from === to).length;
    const pendingAtStart = pendingRequest(this.#start.events, to) === null ? 0 : 1;
    return replies === sent + pendingAtStart && this.#options.requests?.[to]?.[sent] === message;
  }

  #verdict(observed: Observed): TestFailure | null {
    let verdict = this.#verdicts.get(observed);
    if (verdict === undefined) {
      verdict = this.#judge(observed);
      this.#verdicts.set(observed, verdict);
    }
    return verdict;
  }

  #judge(observed: Observed): TestFailure | null {
    const { lab, test } = this.#start;
    const events = [...this.#start.events];
    for (const seen of observed) {
      if (seen.type === 'input')
        events.push({ type: 'request', node: seen.to, body: seen.message as Body, isQuery: false });
      if (seen.type !== 'departed') continue;
      const { from: node, to } = seen.message;
      const body = seen.message.message as Body;
      const request = pendingRequest(events, node);
      const failure = checkDestination(lab, test, node, to) ?? checkReply(lab, node, request?.body ?? null, body);
      if (failure !== null) return failure;
      events.push({ type: 'reply', node, body, isQuery: request?.isQuery === true });
    }
    return checkHistory(lab, events);
  }
}

function isProgress(action: Action): boolean {
  if (action.type === 'deliver') return !action.duplicate && action.corrupted === undefined;
  if (action.type === 'node') return action.event.type !== 'timer' && action.event.type !== 'crash';
  return true;
}

/** The application is not a node of the model. In a trace, it receives each reply at once, as in the simulation. */
export function repliesReceived(step: TraceStep): TraceStep[] {
  if (!('process' in step)) return [];
  const { at, process: from } = step;
  return step.effects.flatMap((effect): TraceStep[] => {
    if (effect.type !== 'send' || effect.to !== APP) return [];
    const { to, message } = effect;
    const effects = [{ type: 'output', output: { node: from, body: message }, early: false }] as const;
    return [{ at, process: to, event: { type: 'message', from, message }, choices: [], effects }];
  });
}
