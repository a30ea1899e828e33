/**
 * Lists what can happen next in a lab's run. The model runs on recorded processes, which have no code, so listing
 * executes nothing: only the event that the user chooses goes to the solution.
 */
import { address, type NodeId } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { print } from '../../kernel/data/print.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { pendingRequest } from '../../lab/course/history.ts';
import { APP } from '../../lab/course/lab.ts';
import type { TracedEvent } from '../../lab/course/traced-history.ts';
import { type Action, describeAction } from '../../runtimes/check/process/action.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import { stepsOf } from '../../runtimes/check/process/run-trace.ts';
import type { GrowingBranch } from '../runs/branch.ts';
import { indexSentMessages, messagesInFlight, toChoice } from '../runs/events.ts';
import type { Scene } from '../runs/player.ts';
import type { Choice } from '../runs/run.ts';
import type { StudioModel } from '../runs/system.ts';
import { stateAt } from '../runs/world.ts';
import { messageOf } from '../views/timeline.ts';

export interface NextEvent {
  readonly choice: Choice;
  readonly action: Action;
}

export type Request = Pick<TracedEvent, 'node' | 'body'>;

/** The system between two events. */
export class NextEvents {
  readonly branch: GrowingBranch;
  /** Number of steps that have happened. */
  readonly at: number;
  readonly scene: Scene;
  readonly state: WorldState;
  readonly history: readonly TracedEvent[];
  /** The run's requests that this branch has not had yet, in order. */
  readonly requests: readonly Request[];
  readonly events: readonly NextEvent[];
  readonly #model: StudioModel;

  /** @param requests  all requests of the run */
  constructor(
    model: StudioModel,
    branch: GrowingBranch,
    at: number,
    history: readonly TracedEvent[],
    requests: readonly Request[],
  ) {
    const { trace, timeline } = branch;
    this.#model = model;
    this.branch = branch;
    this.at = at;
    this.history = history;
    this.scene = branch.sceneAt(at);
    this.requests = remainingRequests(requests, history);
    const sent = messagesInFlight(timeline, at).flatMap((row) => messageOf(trace, timeline, row, at) ?? []);
    // The model delivers a request like any message in flight.
    const offered = [...Map.groupBy(this.requests, ({ node }) => node)].flatMap(([node, [next]]): SentMessage[] =>
      next === undefined || pendingRequest(history, node) !== null
        ? []
        : [{ from: address(APP), to: address(node), message: next.body }],
    );
    this.state = stateAt(model, this.scene, [...sent, ...offered]);
    const last = trace.steps[at - 1];
    const hasThrown = last !== undefined && 'process' in last && last.error !== undefined;
    const index = indexSentMessages(trace, timeline, at);
    this.events = (hasThrown ? [] : model.actions(this.state)).flatMap((action): NextEvent[] => {
      if (!('contents' in action) || action.contents.from !== APP)
        return [{ action, choice: toChoice(action, describeAction(action), index) }];
      // A request is never lost, duplicated or corrupted.
      if (action.type !== 'deliver' || action.duplicate || action.corrupted !== undefined) return [];
      const { node, contents } = action;
      const text = `${node} gets the request ${print(contents.message)}`;
      return [{ action, choice: { name: `request:${node}`, text, type: 'input', node, chosen: [], message: null } }];
    });
  }

  /** Returns an event's steps without their effects. It happens 1 ms from now, or when its timer is due. */
  stepsOf({ action }: NextEvent): TraceStep[] {
    const dueMs = action.type === 'node' && action.event.type === 'timer' ? action.event.timer.dueMs : 0;
    const atMs = Math.max(this.scene.replay.nowMs + 1, dueMs);
    return stepsOf(this.#model.cache, this.state, action, atMs).map((step) => {
      if (!('process' in step)) return step;
      const { now: _, ...withoutClock } = step;
      return withoutClock;
    });
  }

  /** Returns the event that has the given steps, whatever their times and effects. */
  find(steps: readonly TraceStep[]): NextEvent | undefined {
    const wanted = steps.filter((step) => !isAtApplication(step)).map(inputOf);
    return this.events.find((event) => equal(this.stepsOf(event).map(inputOf), wanted));
  }

  /** Whether an event delivers a message on a link that is cut at this step. */
  crossesPartition({ action }: NextEvent): boolean {
    if (action.type !== 'deliver') return false;
    const note = this.branch.trace.steps.findLast((step, index) => index < this.at && 'cut' in step);
    const { from, to } = action.contents;
    return note !== undefined && 'cut' in note && note.cut?.some(([a, b]) => a === from && b === to) === true;
  }
}

export function isOperation({ type, isQuery }: TracedEvent): boolean {
  return type === 'request' && !isQuery;
}

function remainingRequests(requests: readonly Request[], history: readonly TracedEvent[]): Request[] {
  const done = new Map<NodeId, number>();
  for (const { node } of history.filter(isOperation)) done.set(node, (done.get(node) ?? 0) + 1);
  return requests.filter(({ node }) => {
    const left = done.get(node) ?? 0;
    done.set(node, left - 1);
    return left <= 0;
  });
}

export function isAtApplication(step: TraceStep): boolean {
  return 'process' in step && step.process === APP;
}

/** Returns what happens to the system in a step, without when it happens and what a process makes of it. */
export function inputOf(step: TraceStep): unknown {
  if ('process' in step) return [step.process, step.event];
  if ('node' in step) return [step.type, step.node];
  return 'message' in step ? [step.type, step.from, step.to, step.message, step.corrupted] : step.text;
}
