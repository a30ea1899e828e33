import { type NodeId, nodeOf, processOf } from '../../kernel/address.ts';
import { diff } from '../../kernel/data/diff.ts';
import { print } from '../../kernel/data/print.ts';
import { NondeterminismError } from '../../kernel/determinism/error.ts';
import { guarded } from '../../kernel/determinism/guard.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { describeStep } from '../../lab/scenarios/describe-trace.ts';
import { TracedWorld } from '../../lab/scenarios/traced-world.ts';
import { staysDown } from '../../protocols/recovery.ts';
import { describeChange } from '../../runtimes/check/describe-change.ts';
import { chosenValues, type Scene } from '../runs/player.ts';
import type { Moment, NodeMoment, ProcessMoment, PropertyMoment } from '../runs/run.ts';
import type { StudioSpec } from '../runs/system.ts';
import { fieldsOf } from './state-parts.ts';

/** Maximum number of state changes in a step's one-line summary. The details list all changes. */
const CHANGES_MAX = 2;

export function titleOf(step: TraceStep | undefined, at: number): string {
  return step === undefined ? 'initial state' : describeStep(step, at, [], chosenValues.get(step)).what;
}

/** Returns a step's one-line summary, and a detailed list of its effects and state changes. */
export function describeMoment(
  title: string,
  step: TraceStep | undefined,
  at: number,
  before: Scene,
  now: Scene,
): Pick<Moment, 'sentence' | 'chosen' | 'details'> {
  if (step === undefined || !('process' in step)) return { sentence: title, details: [] };
  const earlier = fieldsOf(before.replay.process(step.process));
  const changes = diff(earlier, fieldsOf(now.replay.process(step.process))).map(describeChange);
  const first = changes.slice(0, CHANGES_MAX).join(', ');
  const { details } = describeStep(
    step,
    at,
    changes.map((change) => `${step.process}: ${change}`),
  );
  return { sentence: first === '' ? title : `${title}; ${first}`, chosen: chosenValues.get(step) ?? [], details };
}

export function nodeMoment(
  node: NodeId,
  definition: NodeDefinition | undefined,
  before: Scene,
  now: Scene,
): NodeMoment {
  const processes = staysDown(definition, now.replay.life(node))
    ? []
    : [...now.replay.processes()].filter(([at]) => nodeOf(at) === node);
  return {
    node,
    isUp: processes.length > 0,
    processes: processes.map(([at, process]): ProcessMoment => {
      const [earlier, state] = [fieldsOf(before.replay.process(at)), fieldsOf(process)];
      const isChanged = earlier !== undefined && earlier !== state && diff(earlier, state).length > 0;
      return { name: processOf(at), state, before: isChanged ? earlier : null };
    }),
    timers: now.timersAt(node).map(({ timer }) => (typeof timer === 'string' ? timer : print(timer))),
  };
}

/**
 * Evaluates each of the protocol's properties on the system state `now`. Step properties, which compare two states,
 * also receive the previous state.
 */
export function propertiesAt(
  { invariants = {}, steps = {}, goals = {}, eventually = {} }: StudioSpec,
  before: Scene,
  now: Scene,
  history: unknown,
): readonly PropertyMoment[] {
  const [earlier, world] = [new TracedWorld(before.replay, history), new TracedWorld(now.replay, history)];
  const evaluated = <T>(name: string, property: () => T, momentOf: (value: T) => PropertyMoment): PropertyMoment[] => {
    try {
      const value = guarded(() => world.during(property));
      return value === undefined ? [] : [momentOf(value)];
    } catch (error) {
      if (error instanceof NondeterminismError) return [{ name, kind: 'always', holds: false, reason: error.message }];
      // A property can throw when it reads a node that has not started, or data that traces do not record.
      return [];
    }
  };
  const always = (name: string, reasonOf: () => string | null): PropertyMoment[] =>
    evaluated(name, reasonOf, (reason) => ({ name, kind: 'always', holds: reason === null, reason }));
  const reached = (kind: 'sometimes' | 'eventually', name: string, is: () => boolean): PropertyMoment[] =>
    evaluated(name, is, (holds) => ({ name, kind, holds, reason: null }));
  return [
    ...Object.entries(invariants).flatMap(([name, check]) => always(name, () => check(world))),
    ...Object.entries(steps).flatMap(([name, check]) => always(name, () => check(earlier, world))),
    ...Object.entries(goals).flatMap(([name, is]) => reached('sometimes', name, () => is(world))),
    ...Object.entries(eventually).flatMap(([name, is]) => reached('eventually', name, () => is(world))),
  ];
}
