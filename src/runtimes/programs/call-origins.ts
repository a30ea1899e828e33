/**
 * Finds the line of a program that has led to the running code, however many callbacks and promises lie between them.
 * `fetch` writes to its socket long after it was called, and a worker's writes have no caller at all.
 *
 * Each async resource keeps the stack of its creation, and the origin of the code that created it. That is slow, so
 * only a run that needs the lines does it.
 */
import { createHook, executionAsyncResource } from 'node:async_hooks';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { captureStack, fileFramesOf } from './call-site.ts';
import { currentProgram, type Program } from './program.ts';

const COTERIE_DIRECTORY = join(dirname(fileURLToPath(import.meta.url)), '..', '..', sep);

export interface Origin {
  readonly captured: Error;
  readonly parent: Origin | undefined;
  /** Cached result of `sitesOfOrigin`. */
  sites?: readonly string[];
}

export class CallOrigins implements Disposable {
  readonly #origins = new WeakMap<object, Origin>();
  readonly #hook: ReturnType<typeof createHook>;

  constructor(isFollowed: (program: Program) => boolean) {
    this.#hook = createHook({
      init: (_id, _type, _triggerId, resource) => {
        const program = currentProgram();
        if (program !== undefined && isFollowed(program)) this.#origins.set(resource, this.current());
      },
    }).enable();
  }

  current(): Origin {
    return { captured: captureStack(), parent: this.#origins.get(executionAsyncResource()) };
  }

  [Symbol.dispose](): void {
    this.#hook.disable();
  }
}

/**
 * Returns the program's stack frames at its nearest call into Node, Coterie or a package, innermost first, such as
 * `/app/main.js:3:7`. Returns an empty list if no such call led to the origin.
 */
export function sitesOfOrigin(origin: Origin): readonly string[] {
  const visited: Origin[] = [];
  let sites: readonly string[] | undefined;
  for (let next: Origin | undefined = origin; next !== undefined && sites === undefined; next = next.parent) {
    visited.push(next);
    sites = next.sites ?? sitesOfCall(next.captured);
  }
  for (const each of visited) each.sites = sites ?? [];
  return sites ?? [];
}

/**
 * Returns the program's frames in a stack, or undefined if it is only awaiting. An `await` may be far from the call
 * whose result it gets.
 */
function sitesOfCall(captured: Error): string[] | undefined {
  const frames = fileFramesOf(captured).filter(({ site }) => isInProgram(site));
  return frames[0]?.isAwaiting === false ? frames.map(({ site }) => site) : undefined;
}

function isInProgram(site: string): boolean {
  return !site.includes(`${sep}node_modules${sep}`) && (!site.startsWith(COTERIE_DIRECTORY) || site.includes('.test.'));
}
