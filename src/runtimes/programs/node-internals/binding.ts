import { outsidePrograms } from '../program.ts';

/**
 * Returns the native functions behind one of Node's modules. Node looks them up at each call, so replacing them also
 * affects public functions that a library captured before the simulation began.
 */
export function nodeBinding<T = Record<string, unknown>>(name: string): T {
  const { binding } = process as unknown as { binding(name: string): T };
  return withoutWarnings(() => binding(name));
}

/** Returns the key of a property that Node hides behind a symbol. */
export function symbolOf(owner: object, description: string): symbol {
  const symbol = Object.getOwnPropertySymbols(owner).find((key) => key.description === description);
  if (symbol !== undefined) return symbol;
  throw new Error(`cannot simulate the network on Node ${process.version}: it has no Symbol(${description})`);
}

/** Uses a deprecated or experimental part of Node without a warning that the user could do nothing about. */
export function withoutWarnings<R>(code: () => R): R {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return outsidePrograms(code);
  } finally {
    process.emitWarning = emitWarning;
  }
}
