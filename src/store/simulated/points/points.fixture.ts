import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../../kernel/realms.ts';
import type { TestFunction } from '../cluster.ts';
import { simulate } from '../simulate.ts';
import type { SimulateOptions } from '../types.ts';

/**
 * Returns a function that runs `simulate`, and resolves with the printed verdict on a pass, or with the error message
 * on a failure.
 */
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

export async function retry(attempt: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      return void (await attempt());
    } catch {
      await sleep(100);
    }
  }
}

/** Checks that passing only the reported fault point's name as `faultPoints.only` reproduces the same failure. */
export async function assertReplays(report: string, verdictOf: (faultPoints: { only: string }) => Promise<string>) {
  const [, only = ''] = /faultPoints: {\w+: true, only: "(.*?)"}/.exec(report) ?? [];
  assert.equal(await verdictOf({ only }), report.replace(/(?<=faultPoints: {)\w+: true, /, ''));
}

/** Serves HTTP on the test's machine, and returns the list of requested paths. */
export function serve(): string[] {
  const paths: string[] = [];
  createServer(({ url = '' }, response) => response.end(String(paths.push(url)))).listen(80);
  return paths;
}
