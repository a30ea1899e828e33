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
import { captureStack, sitesOf } from './call-site.ts';
import type { EventLoop } from './event-loop.ts';
import { currentProgram } from './program.ts';

const COTERIE_DIRECTORY = join(dirname(fileURLToPath(import.meta.url)), '..', '..', sep);

export interface Origin {
  readonly captured: Error;
  readonly parent: Origin | undefined;
  /** The result of `siteOf`, once it is known. */
  site?: string | null;
}

export class CallOrigins implements Disposable {
  readonly #origins = new WeakMap<object, Origin>();
  readonly #hook: ReturnType<typeof createHook>;

  /** Follows the programs of one event loop, until it is disposed. */
  constructor(loop: EventLoop) {
    this.#hook = createHook({
      init: (_id, _type, _triggerId, resource) => {
        if (currentProgram()?.loop === loop) this.#origins.set(resource, this.current());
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

/** Returns the nearest line that is not in Node, Coterie or a package, such as `/app/main.js:3:7`, or null. */
export function siteOf(origin: Origin): string | null {
  const visited: Origin[] = [];
  let site: string | null | undefined;
  for (let next: Origin | undefined = origin; next !== undefined && site === undefined; next = next.parent) {
    visited.push(next);
    site = next.site === undefined ? sitesOf(next.captured).find(isInProgram) : next.site;
  }
  for (const each of visited) each.site = site ?? null;
  return site ?? null;
}

function isInProgram(site: string): boolean {
  return !site.includes(`${sep}node_modules${sep}`) && (!site.startsWith(COTERIE_DIRECTORY) || site.includes('.test.'));
}
