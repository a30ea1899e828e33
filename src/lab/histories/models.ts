import { equal } from '../../kernel/data/equal.ts';
import { decideQueue } from './queue/decide-queue.ts';
import { ANY, deterministic, type Effect, ILLEGAL, type SequentialModel, UNKNOWN } from './sequential-model.ts';

/** Any plain data. Null is the initial value of a register or key. */
export type Value = unknown;

/** An operation of the `register` model. */
export type RegisterInput = { readonly type: 'read' } | { readonly type: 'write'; readonly value: Value };

/** An operation of the `casRegister` model. */
export type CasRegisterInput =
  RegisterInput | { readonly type: 'compareAndSet'; readonly expected: Value; readonly value: Value };

/** A register with `read`, `write` and `compareAndSet`, which returns whether it succeeded. Starts as null. */
export const casRegister: SequentialModel<Value, CasRegisterInput, Value> = deterministic({
  name: 'compare-and-set register',
  init: () => null,
  changesNothing: isReadOrRefusal,
  effect: effectOf,
  mightEnable,
  run(state: Value, input: CasRegisterInput) {
    switch (input.type) {
      case 'read':
        return [state, state];
      case 'write':
        return [input.value, undefined];
      case 'compareAndSet':
        return equal(state, input.expected) ? [input.value, true] : [state, false];
      default:
        return input satisfies never;
    }
  },
});

/** A register with `read` and `write`. Starts as null. */
export const register: SequentialModel<Value, RegisterInput, Value> = { ...casRegister, name: 'register' };

/** An operation of the `keyValue` model. */
export type KeyValueInput =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: Value }
  | { readonly type: 'delete'; readonly key: string }
  | { readonly type: 'compareAndSet'; readonly key: string; readonly expected: Value; readonly value: Value }
  | { readonly type: 'increment'; readonly key: string; readonly by: number };

/**
 * A key-value map in which an absent key reads as null. `delete` returns whether the key existed, `compareAndSet`
 * whether it succeeded, and `increment` the new value, counting an absent key as 0. Each key is a separate partition.
 */
export const keyValue: SequentialModel<Value, KeyValueInput, Value> = deterministic({
  name: 'key-value map',
  init: () => null,
  changesNothing: isReadOrRefusal,
  effect: effectOf,
  mightEnable,
  partition: ({ key }: KeyValueInput) => key,
  run(state: Value, input: KeyValueInput) {
    switch (input.type) {
      case 'get':
        return [state, state];
      case 'put':
        return [input.value, undefined];
      case 'delete':
        return [null, state !== null];
      case 'compareAndSet':
        return equal(state, input.expected) ? [input.value, true] : [state, false];
      case 'increment': {
        const sum = (typeof state === 'number' ? state : 0) + input.by;
        return [sum, sum];
      }
      default:
        return input satisfies never;
    }
  },
});

/** An operation of the `counter` model. */
export type CounterInput = { readonly type: 'read' } | { readonly type: 'add'; readonly by: number };

/** A counter with `read` and `add`. Starts at 0. The output of `add` is not checked. */
export const counter: SequentialModel<number, CounterInput, number> = deterministic({
  name: 'counter',
  init: () => 0,
  changesNothing: ({ type }: CounterInput) => type === 'read',
  run(state: number, input: CounterInput) {
    return input.type === 'read' ? [state, state] : [state + input.by, undefined];
  },
});

/** An operation of the `queue` model. */
export type QueueInput = { readonly type: 'enqueue'; readonly value: Value } | { readonly type: 'dequeue' };

/** A FIFO queue. Starts empty. `dequeue` returns null if the queue is empty. */
export const queue: SequentialModel<readonly Value[], QueueInput, Value> = deterministic({
  name: 'queue',
  init: () => [],
  changesNothing: ({ type }: QueueInput, output: Value) => type === 'dequeue' && output === null,
  decide: decideQueue,
  run(state: readonly Value[], input: QueueInput) {
    if (input.type === 'enqueue') return [[...state, input.value], undefined];
    return state.length === 0 ? [state, null] : [state.slice(1), state[0]];
  },
});

/** An operation of the `lock` model. */
export type LockInput = { readonly type: 'acquire' | 'release'; readonly owner: string };

/** A non-reentrant lock that only its owner can release. `acquire` and `release` return whether they succeeded. */
export const lock: SequentialModel<string | null, LockInput, boolean> = {
  name: 'lock',
  init: () => null,
  changesNothing: (_input, output) => output === false,
  apply(state, { type, owner }, output) {
    const succeeds = type === 'acquire' ? state === null : state === owner;
    if (output !== UNKNOWN && output !== succeeds) return ILLEGAL;
    if (!succeeds) return state;
    return type === 'acquire' ? owner : null;
  },
};

/**
 * Returns whether an operation is known to leave the state unchanged: a read, a failed compare-and-set, or a delete of
 * an absent key.
 */
function isReadOrRefusal({ type }: { readonly type: string }, output: Value): boolean {
  return type === 'read' || type === 'get' || (output === false && (type === 'compareAndSet' || type === 'delete'));
}

/**
 * A pruning hint for the search: returns whether an operation with `input` could make `other` legal. If `other`
 * observed a value, only an operation that writes that value can.
 */
function mightEnable(input: CasRegisterInput | KeyValueInput, other: typeof input, output: Value): boolean {
  const needed = effectOf(other, output);
  if (!('sees' in needed)) return true;
  const offered = effectOf(input, UNKNOWN);
  return (
    'writes' in offered &&
    (offered.writes === ANY ? typeof needed.sees === 'number' : equal(offered.writes, needed.sees))
  );
}

function effectOf(input: CasRegisterInput | KeyValueInput, output: Value): Effect {
  switch (input.type) {
    case 'read':
    case 'get':
      return output === UNKNOWN ? {} : { sees: output };
    case 'write':
    case 'put':
      return { writes: input.value };
    case 'delete':
      return output === false ? { sees: null } : { writes: null };
    case 'compareAndSet':
      if (output === UNKNOWN) return { writes: input.value };
      return output === true ? { sees: input.expected, writes: input.value } : {};
    case 'increment':
      return { writes: output === UNKNOWN ? ANY : output };
    default:
      return input satisfies never;
  }
}
