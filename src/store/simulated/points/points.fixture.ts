import { createServer } from 'node:http';
import type { TestContext } from 'node:test';
import { errorMessage } from '../../../kernel/realms.ts';
import type { TestFunction } from '../cluster.ts';
import { simulate } from '../simulate.ts';
import type { SimulateOptions } from '../types.ts';

/** Returns a function that resolves with what a pass prints, or with the message of a failure. */
export function verdictsWith(defaults: Partial<SimulateOptions>) {
  return async (t: TestContext, options: Partial<SimulateOptions>, test: TestFunction<unknown>): Promise<string> => {
    const log = t.mock.method(console, 'log', () => {});
    try {
      await simulate({ ...defaults, ...options }, test);
      return log.mock.calls.at(-1)?.arguments[0];
    } catch (error) {
      return errorMessage(error);
    } finally {
      log.mock.restore();
    }
  };
}

/** Serves HTTP on the test's machine, and returns the paths that it is asked for. */
export function serve(): string[] {
  const paths: string[] = [];
  createServer(({ url = '' }, response) => response.end(String(paths.push(url)))).listen(80);
  return paths;
}
