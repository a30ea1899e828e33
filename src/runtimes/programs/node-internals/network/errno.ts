import { getSystemErrorMap } from 'node:util';

const ERROR_NUMBERS = new Map([...getSystemErrorMap()].map(([number, [code]]) => [code, number]));

/** Returns libuv's negative number for an error code such as `EPIPE`. */
export function errno(code: string): number {
  const number = ERROR_NUMBERS.get(code);
  if (number === undefined) throw new Error(`libuv has no error ${code}`);
  return number;
}
