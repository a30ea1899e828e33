/** Makes a program's diagnostics subscribers and async hooks see only that program, and end with it. */
import asyncHooks, { type AsyncHook, type AsyncLocalStorage } from 'node:async_hooks';
import { type Channel, channel } from 'node:diagnostics_channel';
import v8 from 'node:v8';
import { currentProgram, outsidePrograms, type Program } from '../program.ts';
import type { Replacements } from '../replacements.ts';

type Callback = (...args: unknown[]) => unknown;

/** A channel that has subscribers. Node changes a channel's prototype when it gets its first one. */
interface ActiveChannel extends Channel {
  readonly _subscribers?: readonly object[];
  readonly _stores?: ReadonlyMap<object, unknown>;
}

const probe = channel(Symbol('coterie.probe'));
probe.subscribe(() => {});
const ACTIVE_CHANNEL: ActiveChannel = Object.getPrototypeOf(probe);

/**
 * The subscriber or store that a program has added to a channel, keyed by the wrapper that the channel holds instead.
 */
const guarded = new WeakMap<
  object,
  { readonly program: Program; readonly given: unknown; readonly forget: () => void }
>();

/**
 * Returns whether a program may observe the running code. The test's program also observes the machines that run its
 * functions, because they share its modules.
 */
function isVisibleTo(program: Program): boolean {
  const running = currentProgram();
  return program.isAlive && (running === program || running?.parent === program);
}

/**
 * Wraps a callback so that it runs only for code that its program may observe. Any other value is passed through, for
 * Node to reject.
 */
function guardCallback(program: Program, callback: unknown): unknown {
  return typeof callback === 'function' ? (...args: unknown[]) => isVisibleTo(program) && callback(...args) : callback;
}

export function replaceSubscribers(replacements: Replacements): void {
  guardEntries(replacements, 'subscribe', 'unsubscribe', (program, [listener]) => [guardCallback(program, listener)]);
  guardEntries(replacements, 'bindStore', 'unbindStore', (program, args, self) => {
    const [store, transform = (data: unknown) => data] = args as [
      AsyncLocalStorage<unknown> & { withScope: Callback },
      Callback?,
    ];
    const guard = {
      run: (data: unknown, next: Callback) => (isVisibleTo(program) ? store.run(data, next) : next()),
      withScope: (data: unknown) => (isVisibleTo(program) ? store.withScope(data) : { [Symbol.dispose]() {} }),
    };
    return [guardOf(self, program, store) ?? guard, (data: unknown) => isVisibleTo(program) && transform(data)];
  });
  replacements.define(ACTIVE_CHANNEL, 'hasSubscribers', {
    get(this: ActiveChannel) {
      return entriesOf(this)
        .map((entry) => guarded.get(entry))
        .some((entry) => entry === undefined || isVisibleTo(entry.program));
    },
  });
  replaceHooks(replacements);
}

function entriesOf({ _subscribers = [], _stores }: ActiveChannel): object[] {
  return [..._subscribers, ...(_stores?.keys() ?? [])];
}

function guardOf(self: ActiveChannel, program: Program, given: unknown): object | undefined {
  return entriesOf(self).find(
    (entry) => guarded.get(entry)?.program === program && guarded.get(entry)?.given === given,
  );
}

/**
 * Replaces a channel's add and remove methods, so that each entry is wrapped for its program.
 *
 * @param guard  returns the arguments for the real `add`, of which the first is the wrapper
 */
function guardEntries(
  replacements: Replacements,
  add: 'subscribe' | 'bindStore',
  remove: 'unsubscribe' | 'unbindStore',
  guard: (program: Program, args: unknown[], self: ActiveChannel) => unknown[],
): void {
  replacements.method(ACTIVE_CHANNEL, add, ({ program, self, args, real }) => {
    const passed = guard(program, args, self);
    real(passed);
    const undo = (): void => outsidePrograms(() => Reflect.apply(self[remove], self, passed));
    guarded.set(passed[0] as object, { program, given: args[0], forget: program.onEnd(undo) });
    if (!program.isAlive) undo();
  });
  replacements.method(ACTIVE_CHANNEL, remove, ({ program, self, args: [given], real }) => {
    const entry = guardOf(self, program, given);
    if (entry !== undefined) guarded.get(entry)?.forget();
    return real([entry ?? given]);
  });
}

function replaceHooks(replacements: Replacements): void {
  replacements.method(asyncHooks, 'createHook', ({ program, args, real }) => {
    real(); // validates the callbacks
    const given = args[0] as Record<string, Callback | undefined>;
    const ownIds = new Set<unknown>();
    const callbacks: typeof given = { ...given };
    for (const name of ['init', 'before', 'after', 'destroy', 'promiseResolve']) {
      if (name !== 'init' && given[name] === undefined) continue;
      callbacks[name] = (id, ...rest) => {
        if (name === 'init' && isVisibleTo(program)) ownIds.add(id);
        if (ownIds.has(id)) given[name]?.call(hook, id, ...rest);
      };
    }
    const hook = real([callbacks]) as AsyncHook;
    program.onEnd(() => hook.disable());
    return hook;
  });
  // Replace methods on a copy, because Node's own async hooks use the original object, and must see every program.
  const promiseHooks = { ...v8.promiseHooks };
  replacements.value(v8, 'promiseHooks', promiseHooks);
  for (const name of Object.keys(promiseHooks)) {
    replacements.method(promiseHooks, name, ({ program, args: [given], real }) => {
      const guardAll = () =>
        ['init', 'before', 'after', 'settled'].map((key) => [key, guardCallback(program, Object(given)[key])]);
      const stop = real([name === 'createHook' ? Object.fromEntries(guardAll()) : guardCallback(program, given)]);
      program.onEnd(stop as Callback);
      return stop;
    });
  }
}
