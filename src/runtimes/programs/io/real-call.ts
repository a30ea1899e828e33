import { captureStack, describeCallSite, refusal } from '../call-site.ts';
import { outsidePrograms, type Program } from '../program.ts';
import { doReally, isInRealCall } from './real-io.ts';

/**
 * Handles a call that depends on the real world. In a program started from a file, the call is refused. In a program
 * started from a function, it executes with a warning, and the run fails only if it calls back.
 * @param advice  what to do instead
 * @param isQuiet  whether to omit the warning
 */
export function refuseOrWarn<R>(program: Program, name: string, advice: string, call: () => R, isQuiet = false): R {
  if (isInRealCall()) return call();
  if (program.file !== null || !program.isAlive) return program.refuse(name, advice);
  const captured = captureStack();
  if (!isQuiet) warnOnce(program, name, `it really happens, so the run may not repeat; ${advice}`, captured);
  return doReally(() => refusal(program.host.name, name, advice, captured), call);
}

const warnedOf = new Set<string>();

/** Emits a process warning, once for each call site in the life of the process. */
export function warnOnce(program: Program, name: string, consequence: string, captured: Error = captureStack()): void {
  const site = describeCallSite(captured);
  const message = `${name} cannot be simulated, and "${program.host.name}" called it${site}: ${consequence}`;
  warnProcessOnce(message, name + site);
}

/** Emits a warning of the test's process, once for each `key`. */
export function warnProcessOnce(message: string, key: string = message): void {
  if (warnedOf.has(key)) return;
  warnedOf.add(key);
  outsidePrograms(() => process.emitWarning(message, 'Coterie'));
}
