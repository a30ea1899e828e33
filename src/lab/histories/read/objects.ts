import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { describeOperation, HistoryError, type Operation } from '../history.ts';
import { casRegister, counter, keyValue, lock, queue, register } from '../models.ts';
import type { SequentialModel } from '../sequential-model.ts';
import type { Call } from './call.ts';
import { hasFields, keyNameOf, malformed, missingField, nameOf, refuseUnknownFields } from './form.ts';

/** The names of the built-in models that `objectHistory` accepts. */
export const OBJECT_MODELS = ['register', 'cas-register', 'kv', 'queue', 'lock', 'counter', 'mutex'] as const;
/** The name of a built-in object model. */
export type ObjectModel = (typeof OBJECT_MODELS)[number];

/** A history together with the model to check it against. */
export interface ObjectHistory {
  readonly model: SequentialModel<unknown, unknown, unknown>;
  readonly operations: readonly Operation[];
}

/**
 * Translates parsed calls into operations of a built-in model, dropping failed calls. Registers with keys are checked
 * as a key-value map. Queues, locks and counters with keys are checked per key. Throws `HistoryError` for a call that
 * does not fit the model.
 */
export function objectHistory(calls: readonly Call[], name: ObjectModel): ObjectHistory {
  const succeeded = calls.filter(({ outcome }) => outcome !== 'failed');
  const isKeyed = name === 'kv' || hasIndependentKeys(succeeded);
  const operations = succeeded.map((call): Operation => {
    const own = isKeyed ? extractKey(call) : call;
    if (hasFields(call.input)) refuseUnknownFields(call.input, call.line, INPUT_FIELDS, 'an input');
    const { input, output } = TRANSLATIONS[name](own);
    const { client, invokeAt, completeAt } = call;
    const whole = isKeyed && !KEYED_BY_THEMSELVES.has(name) ? { key: own.key ?? '', input } : input;
    return { client, invokeAt, completeAt, input: whole, output: completeAt === null ? undefined : output };
  });
  return { model: modelOf(name, isKeyed), operations };
}

/**
 * Translates parsed calls into operations for a custom model, dropping failed calls. The input is the call's `input` if
 * the history has that field, and `{ type, key?, value? }` otherwise.
 */
export function plainOperations(calls: readonly Call[]): Operation[] {
  return calls
    .filter(({ outcome }) => outcome !== 'failed')
    .map(({ client, invokeAt, completeAt, f, key, value, answer, input }) => ({
      client,
      invokeAt,
      completeAt,
      input: input ?? {
        type: f,
        ...(key === null ? {} : { key }),
        ...(value === undefined || value === null ? {} : { value }),
      },
      output: completeAt === null ? undefined : answer,
    }));
}

const INPUT_FIELDS = ['type', 'key', 'value', 'expected', 'owner', 'by'];

/** Models that are replaced by the key-value model when the history has keys. */
const KEYED_BY_THEMSELVES: ReadonlySet<ObjectModel> = new Set(['register', 'cas-register', 'kv']);

function modelOf(name: ObjectModel, isKeyed: boolean): SequentialModel<unknown, unknown, unknown> {
  // The casts are safe because `TRANSLATIONS` produces only inputs that the model accepts.
  const model = isKeyed && KEYED_BY_THEMSELVES.has(name) ? keyValue : MODELS[name];
  const untyped = model as SequentialModel<unknown, unknown, unknown>;
  if (!isKeyed || KEYED_BY_THEMSELVES.has(name)) return untyped;
  return keyed(untyped) as SequentialModel<unknown, unknown, unknown>;
}

const MODELS = { register, 'cas-register': casRegister, kv: keyValue, queue, lock, mutex: lock, counter } as const;

interface Translated {
  readonly input: unknown;
  readonly output: unknown;
}

const TRANSLATIONS: Readonly<Record<ObjectModel, (call: Call) => Translated>> = {
  register: registerCall,
  'cas-register': registerCall,
  kv: registerCall,
  queue(call) {
    if (is(call, 'enqueue')) {
      return { input: { type: 'enqueue', value: writtenValue(call) }, output: undefined };
    }
    if (is(call, 'dequeue')) return { input: { type: 'dequeue' }, output: returnedValue(call) };
    throw unknownCall(call, 'enqueue and dequeue');
  },
  lock: (call) => lockCall(call, nameOf(field(call, 'owner') ?? call.client)),
  // In the mutex model of Knossos, Jepsen's checker, any process may release the lock, so all calls share one owner.
  mutex: (call) => lockCall(call, 'anyone'),
  counter(call) {
    if (is(call, 'read', 'get')) return { input: { type: 'read' }, output: returnedValue(call) ?? 0 };
    if (is(call, 'add', 'increment', 'inc')) {
      return { input: { type: 'add', by: numberOf(call, field(call, 'by') ?? call.value ?? 1) }, output: undefined };
    }
    throw unknownCall(call, 'read and add');
  },
};

function lockCall(call: Call, owner: string): Translated {
  const output = call.answer !== false;
  if (is(call, 'acquire', 'lock')) return { input: { type: 'acquire', owner }, output };
  if (is(call, 'release', 'unlock')) return { input: { type: 'release', owner }, output };
  throw unknownCall(call, 'acquire and release');
}

function registerCall(call: Call): Translated {
  const { key, value } = call;
  const of = key === null ? {} : { key };
  if (is(call, 'read', 'get'))
    return { input: { type: key === null ? 'read' : 'get', ...of }, output: returnedValue(call) };
  if (is(call, 'write', 'put', 'set')) {
    return { input: { type: key === null ? 'write' : 'put', ...of, value: writtenValue(call) }, output: undefined };
  }
  if (is(call, 'cas', 'compareAndSet', 'compare-and-set')) {
    const [expected, next] = pairOf(call);
    return { input: { type: 'compareAndSet', ...of, expected, value: next }, output: call.answer !== false };
  }
  if (key !== null && is(call, 'delete', 'del', 'remove')) {
    return { input: { type: 'delete', key }, output: returnedValue(call) ?? true };
  }
  if (key !== null && is(call, 'increment', 'inc')) {
    const by = numberOf(call, field(call, 'by') ?? value ?? 1);
    return { input: { type: 'increment', key, by }, output: returnedValue(call) };
  }
  throw unknownCall(call, key === null ? 'read, write and cas' : 'get, put, cas, delete and increment');
}

function is({ f }: Call, ...names: readonly string[]): boolean {
  return names.includes(f);
}

/** Returns the value that a call writes. The completion event must repeat that value, omit it, or have nil. */
function writtenValue(call: Call): unknown {
  const { value, line, f } = call;
  if (value === undefined) {
    throw malformed(line, `${f} has no value: add the value that it writes (null is allowed)`);
  }
  requireMatchingValue(call, call.answer !== null);
  return value;
}

function requireMatchingValue({ value, answer, outcome, f, line, endLine }: Call, isPresent: boolean): void {
  if (endLine === undefined || outcome !== 'ok' || answer === undefined || !isPresent || equal(value, answer)) return;
  const what = `completion of ${f} has value ${print(answer)}, but its invocation on line ${line} has value ${print(value)}`;
  throw malformed(endLine, `${what}: they must match`);
}

/**
 * Returns the result that a call recorded. If it recorded none, returns null when the call's outcome is unknown, and
 * throws when the call succeeded.
 */
function returnedValue({ answer, outcome, f, line, endLine, input }: Call): unknown {
  if (answer !== undefined || outcome !== 'ok') return answer ?? null;
  const name = input === undefined ? 'value' : 'output';
  throw malformed(
    endLine ?? line,
    `${f} succeeded but has no ${name}: add the result that it returned (null is allowed)`,
  );
}

/** Returns the expected value and the new value of a compare-and-set. */
function pairOf(call: Call): readonly [unknown, unknown] {
  const { value, line } = call;
  const expected = field(call, 'expected');
  if (expected !== undefined) return [expected, writtenValue(call)];
  if (Array.isArray(value) && value.length === 2) {
    requireMatchingValue(call, Array.isArray(call.answer));
    return [value[0] ?? null, value[1] ?? null];
  }
  throw malformed(line, `${call.f} has the value ${print(value)}: expected [old new]`);
}

function numberOf({ line, f }: Call, value: unknown): number {
  if (typeof value === 'number') return value;
  throw malformed(line, `${f} has the amount ${print(value)}: expected a number`);
}

type Field = 'owner' | 'by' | 'expected';

function field({ input }: Call, name: Field): unknown {
  return hasFields<Field>(input) ? input[name] : undefined;
}

/**
 * Returns whether the history addresses objects by key: either its records have `key` fields, or every value is a `[key
 * value]` pair, as in Jepsen's multi-key tests.
 */
function hasIndependentKeys(calls: readonly Call[]): boolean {
  if (calls.some(({ key }) => key !== null)) return true;
  const isPair = (value: unknown): boolean => Array.isArray(value) && value.length === 2;
  if (calls.length === 0 || !calls.every(({ value, input }) => input === undefined && isPair(value))) return false;
  return calls.some((call) => !is(call, 'cas', 'write') || (call.f === 'cas' && isPair((call.value as unknown[])[1])));
}

function extractKey(call: Call): Call {
  if (call.key !== null) return { ...call, key: keyNameOf(call.key) };
  const { value, answer } = call;
  if (!Array.isArray(value) || value.length !== 2) {
    throw malformed(call.line, `${call.f} has no key: add a "key" field, or write its value as [key value]`);
  }
  const isPair = Array.isArray(answer) && answer.length === 2;
  if (isPair && !equal(answer[0], value[0])) {
    const what = `completion of ${call.f} has key ${keyNameOf(answer[0])}`;
    const invocation = `its invocation on line ${call.line} has key ${keyNameOf(value[0])}`;
    throw malformed(call.endLine ?? call.line, `${what}, but ${invocation}: they must match`);
  }
  return { ...call, key: keyNameOf(value[0]), value: value[1], answer: isPair ? answer[1] : answer };
}

function unknownCall({ line, f, input }: Call, known: string): HistoryError {
  if (input === undefined && f === nameOf(undefined)) return missingField(line, 'event', 'f');
  if (input !== undefined && f === '') return missingField(line, 'input', 'type');
  const what = `unknown operation '${f}' (this model supports ${known})`;
  return new HistoryError('unsupported', `line ${line}: ${what}: choose another --model`);
}

/** The input of a `keyed` model: the key of an object, and the input for that object. */
export interface KeyedInput<I> {
  readonly key: string;
  readonly input: I;
}

/** Lifts a model of one object to a model of many independent objects, with one partition per key. */
export function keyed<S, I, O>(model: SequentialModel<S, I, O>): SequentialModel<S, KeyedInput<I>, O> {
  const { name, init, equal, hash } = model;
  return {
    name,
    init,
    ...(equal === undefined ? {} : { equal }),
    ...(hash === undefined ? {} : { hash }),
    apply: (state, { input }, output) => model.apply(state, input, output),
    changesNothing: ({ input }, output) => model.changesNothing?.(input, output) ?? false,
    mightEnable: ({ input }, other, output) => model.mightEnable?.(input, other.input, output) ?? true,
    decide: (operations) =>
      model.decide?.(operations.map((operation) => ({ ...operation, input: operation.input.input }))) ?? null,
    partition: ({ key }) => key,
    describe: (operation) =>
      `${operation.input.key}: ${describeOperation({ ...operation, input: operation.input.input })}`,
  };
}
