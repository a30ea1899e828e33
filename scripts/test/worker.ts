/**
 * Runs the test files in its arguments one after another, in this process. Each file is a suite, so that its top-level
 * hooks cover only its own tests, and is loaded only when the previous file has ended.
 *
 * No file follows one that has failed, changed the environment, or left a timer or socket open. The process then ends as
 * if that file had run alone, so a late error or a hang counts against the right file. An unreferenced timer goes
 * unnoticed: its error fails a later file, whose output names the test that set the timer.
 */
import { readFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { beforeEach, describe, mock } from 'node:test';
import timers from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { cachedDataVersionTag } from 'node:v8';
import { send } from './reporter.ts';

/** A suite with the file's name would be selected whole by a `--name` that matches its path. */
const UNNAMED = ' ';
/** The unit of the times in /proc. */
const TICK_MS = 10;
/** The time for a file's sockets to finish closing. If they take longer, that only costs a new process. */
const CLOSING_MS_MAX = 200;

// Taken now, because a test may mock them.
const { setImmediate, setTimeout } = timers;
const files = process.argv.splice(2);
// Node's runner ends for good when the event loop is empty, which it is while a test awaits an unreferenced timer.
const keepAlive = setInterval(() => {}, 60_000);
beforeEach(async ({ name }) => {
  await setImmediate(); // else the reporter would not run between synchronous tests
  send({ type: 'testStarted', name });
});
// These streams open their pipes on first use.
for (const stream of [process.stdout, process.stderr]) stream.write('');
await setTimeout();
const initialState = processState();
let usedMs = 0;
for (const file of files) {
  const startedAt = performance.now();
  send({ type: 'fileStarted', file });
  await describe(UNNAMED, () => import(pathToFileURL(file).href));
  mock.reset();
  flushCompileCache(); // now rather than at exit, so that the other processes need not compile the same modules
  const closedBy = performance.now() + CLOSING_MS_MAX;
  // The first pause also lets the reporter send the file's last results.
  do await setTimeout();
  while (processState() !== initialState && performance.now() < closedBy);
  const cpuMs = cpuTimeMs() - usedMs;
  usedMs += cpuMs;
  send({ type: 'fileEnded', cost: { cpuMs, elapsedMs: Math.round(performance.now() - startedAt) } });
  if (processState() !== initialState) break;
}
clearInterval(keepAlive);

function processState(): string {
  const v8Flags = cachedDataVersionTag();
  const resources = process.getActiveResourcesInfo().sort();
  return JSON.stringify([process.exitCode, resources, process.cwd(), process.env, v8Flags]);
}

/** On Linux, includes the child processes that have ended. */
function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  const stat = process.platform === 'linux' ? readFileSync('/proc/self/stat', 'utf8') : '';
  // cutime and cstime of proc_pid_stat(5), counted from the end of the command's name.
  const childTicks = stat.slice(stat.lastIndexOf(')')).split(' ').slice(14, 16);
  return childTicks.reduce((sum, ticks) => sum + Number(ticks) * TICK_MS, Math.round((user + system) / 1000));
}
