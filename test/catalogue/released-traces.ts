/** What `released-traces.test.ts` and its long form share. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { importModule } from '../../src/cli/modules/import-module.ts';
import { formatTrace, parseTrace, type Trace } from '../../src/exports/kernel.ts';
import { openTrace } from '../../src/studio/open.ts';
import { unpack } from '../releases/archives.ts';

export const NEEDS_ITS_VERSION =
  /recorded by coterie (0\.2 or earlier|0\.([3-9]|10)\.0).*use the version that recorded them/;
const loader = { module: importModule, text: (name: string) => readFile(name, 'utf8') };

export async function assertStudioLists(trace: Trace): Promise<void> {
  const run = await openTrace(trace, loader);
  assert.equal(run.timeline.count, trace.steps.length);
  assert(run.moment().sentence.startsWith(run.titleOf(run.at)));
  if (run.whyNotExecuted !== null) assert.throws(() => run.runRandomly(1), NEEDS_ITS_VERSION);
}

/** Returns a trace of 0.1 that names a module which does not exist. */
export async function traceWithoutModule(t): Promise<string> {
  const file = join(await unpack(t, 'd0d8ec7', 'lab'), 'simulated-example.trace');
  const trace = parseTrace(await readFile(file, 'utf8'));
  await writeFile(file, formatTrace({ ...trace, header: { ...trace.header, subject: 'removed.ts' } }));
  return file;
}
