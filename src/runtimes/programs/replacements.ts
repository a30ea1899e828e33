import { currentProgram, type Program } from './program.ts';

type AnyFunction = (...args: never[]) => unknown;

/** A call of a replaced function by a program. */
export interface ReplacedCall<This> {
  readonly program: Program;
  readonly self: This;
  readonly args: unknown[];
  /** Calls the real function, by default with the same arguments. */
  real(args?: readonly unknown[]): unknown;
}

/** Replacement for a constructor inside a program. `real` calls the real constructor. */
export type Construction = (program: Program, real: () => object) => object;

/** Changes to Node's globals and modules that only programs notice, and that can all be undone. */
export class Replacements {
  readonly #undo: (() => void)[] = [];

  /**
   * Replaces a function for programs. It keeps its name and properties, and `new` still reaches the real one. Does
   * nothing if this version of Node lacks the function.
   */
  method<This extends object>(owner: This, key: PropertyKey, simulate: (call: ReplacedCall<This>) => unknown): void {
    const original: unknown = Reflect.get(owner, key);
    if (typeof original !== 'function') return;
    const replacement = new Proxy(original as AnyFunction, {
      apply(target, self: This, args: unknown[]) {
        const program = currentProgram();
        if (program === undefined) return Reflect.apply(target, self, args);
        return simulate({ program, self, args, real: (given = args) => Reflect.apply(target, self, given) });
      },
    });
    this.value(owner, key, replacement);
  }

  /** Replaces a class's constructor for programs, and returns the replacement. */
  construct(owner: object, key: string, simulate: Construction): object {
    const replacement: ObjectConstructor = new Proxy(Reflect.get(owner, key) as ObjectConstructor, {
      construct(target, args, newTarget) {
        const program = currentProgram();
        const real = (): object => Reflect.construct(target, args, newTarget === replacement ? target : newTarget);
        return program === undefined ? real() : simulate(program, real);
      },
    });
    this.value(owner, key, replacement);
    return replacement;
  }

  /** Replaces a property for all code, in programs or not. */
  value(owner: object, key: PropertyKey, value: unknown): void {
    const enumerable = Object.getOwnPropertyDescriptor(owner, key)?.enumerable ?? false;
    this.define(owner, key, { value, writable: true, enumerable });
  }

  /** Defines a property for all code, in programs or not. */
  define(owner: object, key: PropertyKey, descriptor: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(owner, key);
    Object.defineProperty(owner, key, { ...descriptor, configurable: true });
    this.onRestore(() => {
      if (before === undefined) Reflect.deleteProperty(owner, key);
      else Object.defineProperty(owner, key, before);
    });
  }

  onRestore(undo: () => void): void {
    this.#undo.push(undo);
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
  }
}
