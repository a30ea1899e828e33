import { isError } from '../realms.ts';

/**
 * Maximum nesting depth of arrays and objects in JSON input: operation histories, traces and the values of queued jobs.
 * Code that walks such a value recursively does not overflow the stack at this depth.
 */
export const NESTING_MAX = 1_000;

export const NESTED_TOO_DEEPLY: string = `a value is nested more than ${NESTING_MAX} levels deep, which is the limit: flatten it`;

/** Ends a sentence about a value that has no fixed limit, and has overflowed the stack. */
export const OVERFLOWS_STACK = 'is nested too deeply to be processed: flatten it, or store the deep part as a string';

export function isStackOverflow(error: unknown): boolean {
  return isError(error) && error.name === 'RangeError' && error.message.startsWith('Maximum call stack size exceeded');
}

/** Gives a code to a stack overflow in code that recurses only over values. Returns any other error as it is. */
export function blameNestedValue(error: unknown): unknown {
  if (!isStackOverflow(error)) return error;
  return Object.assign(new RangeError(`a value ${OVERFLOWS_STACK}`, { cause: error }), { code: 'invalidValue' });
}

/** Reports whether JSON text nests deeper than `depthMax`. Does not recurse, and accepts malformed text. */
export function isNestedTooDeeply(json: string, depthMax: number = NESTING_MAX): boolean {
  if (json.length <= depthMax) return false;
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at += 1) {
    const character = json[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '[' || character === '{') depth += 1;
    else if (character === ']' || character === '}') depth -= 1;
    if (depth > depthMax) return true;
  }
  return false;
}
