/** Access to the parts of Node that its network modules are built on. */
import { getSystemErrorMap } from 'node:util';

/** Returns the key of a property that Node hides behind a symbol. */
export function symbolOf(owner: object, description: string): symbol {
  const symbol = Object.getOwnPropertySymbols(owner).find((key) => key.description === description);
  if (symbol !== undefined) return symbol;
  throw new Error(`cannot simulate the network on Node ${process.version}: it has no Symbol(${description})`);
}

const ERROR_NUMBERS = new Map([...getSystemErrorMap()].map(([number, [code]]) => [code, number]));

/** Returns libuv's negative number for an error code such as `EPIPE`. */
export function errno(code: string): number {
  const number = ERROR_NUMBERS.get(code);
  if (number === undefined) throw new Error(`libuv has no error ${code}`);
  return number;
}
