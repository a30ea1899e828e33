/**
 * Finds out which methods run in a step. The step is replayed on a copy of the system, while the methods of the
 * process and of the objects in its state are wrapped.
 */
import type { ProcessStep } from '../../kernel/traces/trace.ts';
import type { Scene } from '../runs/player.ts';

/** Limits on the work for one step, which matter only for processes as large as the store's. */
const OBJECTS_MAX = 5_000;
const CALLS_MAX = 5_000;

type Method = (...parameters: unknown[]) => unknown;

/** A method call. Of several calls of one method by the same caller, only the first is kept. */
export interface Call {
  /** The prototype that defines the method. */
  readonly owner: object;
  readonly name: string;
  readonly method: Method;
  readonly parameters: readonly unknown[];
  readonly callees: Call[];
  /** A method that returns a value answers a question about the event, and does not handle it. */
  returnsValue: boolean;
}

/** Returns the runtime's call of the step's handler, or null if the process does not exist. */
export function callsOf(before: Scene, step: ProcessStep): Call | null {
  const after = before.replay.copy();
  after.take(step);
  const prototypes = prototypesIn([before.replay.process(step.process), after.process(step.process)]);
  const replay = before.replay.copy();
  const roots = recordCalls(prototypes, () => replay.take(step));
  return roots.find(({ name }) => name === HANDLERS[step.event.type]) ?? null;
}

const HANDLERS = { message: 'onMessage', timer: 'onTimer', start: 'onStart', recover: 'onRecord' } as const;

/** Returns the prototypes of the class instances that are reachable from `roots`, with those of their superclasses. */
function prototypesIn(roots: readonly unknown[]): ReadonlySet<object> {
  const prototypes = new Set<object>();
  const values = new Set(roots);
  for (const value of values) {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) continue;
    for (let each = Object.getPrototypeOf(value); isOfClass(each); each = Object.getPrototypeOf(each))
      prototypes.add(each);
    for (const part of value instanceof Map || value instanceof Set ? value.values() : Object.values(value)) {
      if (values.size >= OBJECTS_MAX) break;
      if (typeof part === 'object') values.add(part);
    }
  }
  return prototypes;
}

function isOfClass(prototype: object | null): boolean {
  return prototype !== null && String(prototype.constructor).startsWith('class');
}

function recordCalls(prototypes: ReadonlySet<object>, run: () => void): readonly Call[] {
  const roots: Call[] = [];
  let siblings = roots;
  let count = 0;
  const wrap = (owner: object, name: string, method: Method): Method =>
    function (this: unknown, ...parameters) {
      const outer = siblings;
      const earlier = outer.find((each) => each.method === method);
      const call: Call = earlier ?? { owner, name, method, parameters, callees: [], returnsValue: false };
      if (earlier === undefined && count++ < CALLS_MAX) outer.push(call);
      siblings = call.callees;
      try {
        const result = method.apply(this, parameters);
        call.returnsValue = result !== undefined;
        return result;
      } finally {
        siblings = outer;
      }
    };
  const methods = [...prototypes].flatMap((owner) =>
    Object.entries(Object.getOwnPropertyDescriptors(owner))
      .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
      .map(([name, { value }]) => ({ owner, name, method: value })),
  );
  for (const { owner, name, method } of methods) Reflect.set(owner, name, wrap(owner, name, method));
  try {
    run();
  } finally {
    for (const { owner, name, method } of methods) Reflect.set(owner, name, method);
  }
  return roots;
}
