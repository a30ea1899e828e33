/** The reporter of `node:test` in a worker process. It sends the results to the runner, as lines of JSON. */
import fs from 'node:fs';
import { relative } from 'node:path';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import type { Cost } from './durations.ts';

export const RESULTS_FD = 3;

export interface Result {
  readonly outcome: 'pass' | 'fail' | 'skipped';
  readonly name: string;
  /** The error, or the reason for skipping. */
  readonly detail: string;
}

export type WorkerMessage =
  | ({ readonly type: 'result' } & Result)
  | { readonly type: 'output'; readonly text: string }
  | { readonly type: 'fileStarted'; readonly file: string }
  | { readonly type: 'testStarted'; readonly name: string }
  | { readonly type: 'fileEnded'; readonly cost: Cost };

const CLOSING_COUNT = /^(?:tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;
const NODE_FRAME = /\n +at (?:.*[ (])?node:\S*/g;
const ROOT = process.cwd();
// Taken now, because a test may mock it.
const { writeSync } = fs;

export function send(message: WorkerMessage): void {
  // The runner reads with `readline`, which also ends a line at these two characters.
  const line = JSON.stringify(message).replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029');
  const bytes = Buffer.from(`${line}\n`);
  for (let written = 0; written < bytes.length;) written += writeSync(RESULTS_FD, bytes, written);
}

export default async function report(events: AsyncIterable<TestEvent>): Promise<void> {
  const names: string[] = [];
  for await (const { type, data } of events) {
    if (type === 'test:start') names[data.nesting] = data.name;
    if (type === 'test:diagnostic' && !CLOSING_COUNT.test(data.message))
      send({ type: 'output', text: `${data.message}\n` });
    if (type !== 'test:pass' && type !== 'test:fail') continue;
    const name = [...names.slice(0, data.nesting), data.name].join(' > ').replace(/^ ( > )?/, '');
    if (type === 'test:fail') {
      process.exitCode = 1;
      const { error } = data.details;
      if (Reflect.get(error, 'failureType') === 'subtestsFailed') continue;
      const place = name && data.file ? `test at ${relative(ROOT, data.file)}:${data.line}\n` : '';
      const detail = place + inspect(error.cause ?? error).replace(NODE_FRAME, '');
      send({ type: 'result', outcome: 'fail', name: name || 'outside its tests', detail });
    } else if (data.skip !== undefined || data.todo !== undefined) {
      send({ type: 'result', outcome: 'skipped', name, detail: typeof data.skip === 'string' ? data.skip : name });
    } else if (data.details.type !== 'suite') send({ type: 'result', outcome: 'pass', name, detail: '' });
  }
}
