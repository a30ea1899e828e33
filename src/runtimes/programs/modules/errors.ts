/** Returns an error with one of Node's codes. */
export function codedError(code: string, message: string, Type: new (message: string) => Error = Error): Error {
  return Object.assign(new Type(message), { code });
}

export function hasCode(error: unknown, code: string): error is Error {
  return error instanceof Error && 'code' in error && error.code === code;
}

const COMPILE = 'compile or bundle the program first, for example with tsc or esbuild, and start the output';
/**
 * Matches the location of a parse error. Node puts it before the stack, and `compileModule` makes it the only frame.
 */
const PLACE_OF_PARSE_ERROR = /^.+:\d+(?=\n)|(?<=^.*\n {4}at ).+:\d+:\d+$/;

/** Returns advice for a program's load error that a build step usually prevents, or else null. */
export function loadAdvice(error: unknown): string | null {
  if (hasCode(error, 'ERR_MODULE_NOT_FOUND') || hasCode(error, 'MODULE_NOT_FOUND')) {
    return `imports resolve as in Node, without the path aliases of tsconfig.json: install the package, use "imports" in package.json, or ${COMPILE}`;
  }
  const place = error instanceof SyntaxError && PLACE_OF_PARSE_ERROR.exec(error.stack ?? '');
  if (!place) return null;
  return `${place[0]} cannot be parsed. Node cannot run decorators, JSX, enums or parameter properties. If the file has any, ${COMPILE}`;
}
