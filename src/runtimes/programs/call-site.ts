/** Finds the line of a program that has called into Node, for errors and warnings. */
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

const STACK_FRAMES_MAX = 60;
const SIMULATOR_DIRECTORY = dirname(fileURLToPath(import.meta.url));
/** Matches a frame of a stack trace that is in a file, and captures its path or URL with the line and column. */
const FILE_FRAME = /^\s+at (?:async )?(?:.*? \()?((?:file:\/\/|\/|[A-Za-z]:\\).*:\d+:\d+)\)?$/i;

/** Returns an error whose stack is deep enough to reach the program from inside Node and its libraries. */
export function captureStack(): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = STACK_FRAMES_MAX;
  const error = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

/**
 * Returns text such as ` at /app/main.js:3:7`, or '' if the stack shows only Node. A call in a package is followed by
 * the line of the program that led to it.
 */
export function describeCallSite(captured: Error): string {
  const sites = fileFramesOf(captured)
    .map(({ site }) => site)
    .filter((site) => !site.startsWith(SIMULATOR_DIRECTORY) || site.includes('.test.'));
  const [innermost] = sites;
  if (innermost === undefined) return '';
  const own = sites.find((site) => !site.includes('node_modules')) ?? innermost;
  return own === innermost ? ` at ${own}` : ` at ${innermost} (from ${own})`;
}

/** Returns the frames that are in a file, the innermost first. A `site` is a path with a line and column. */
export function fileFramesOf(captured: Error): { readonly site: string; readonly isAwaiting: boolean }[] {
  return framesOf(captured).flatMap((frame) => {
    const location = FILE_FRAME.exec(frame)?.[1];
    if (location === undefined) return [];
    const site = /^file:/i.test(location) ? fileURLToPath(location.replace(/\?.*(?=:\d+:\d+$)/, '')) : location;
    return { site, isAwaiting: /^\s+at async /.test(frame) };
  });
}

/** Returns an error with the given message and the frames of a captured stack. */
export function errorAt(captured: Error, message: string): Error {
  const error = new Error(message);
  error.stack = [`Error: ${message}`, ...framesOf(captured)].join('\n');
  return error;
}

/** Returns the error for a call that depends on the real world. */
export function refusal(machine: string, name: string, advice: string, captured: Error = captureStack()): Error {
  const call = `"${machine}" called it${describeCallSite(captured)}`;
  return errorAt(captured, `${name} cannot be simulated, and ${call}: ${advice}`);
}

function framesOf(error: Error): string[] {
  return String(error.stack).split('\n').slice(1);
}
