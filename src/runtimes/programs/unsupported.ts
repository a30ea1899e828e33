/** Reports the calls that would make a run depend on the real world, before they have any effect. */
import childProcess from 'node:child_process';
import cluster from 'node:cluster';
import fs from 'node:fs';
import v8 from 'node:v8';
import workerThreads from 'node:worker_threads';
import { replaceFileWrites } from './file-writes.ts';
import { nodeBinding, withoutWarnings } from './node-binding.ts';
import { currentProgram } from './program.ts';
import { refuseOrWarn } from './real-call.ts';
import type { Replacements } from './replacements.ts';

const PROCESS_ADVICE = 'start the other program on a machine of its own, or replace it with a fake';
const THREAD_ADVICE = 'do the work on the main thread';
const CHANNEL_ADVICE = 'use an EventEmitter or setImmediate';
const WATCH_ADVICE = 'turn off file watching, because no file changes during a run';
const FAKE_ADVICE = 'replace it with a fake in this test';

export function replaceUnsupported(replacements: Replacements): void {
  const functions = (owner: object, prefix: string, keys: readonly string[], advice: string): void => {
    for (const key of keys) {
      replacements.method(owner, key, ({ program, real }) => refuseOrWarn(program, `${prefix}.${key}`, advice, real));
    }
  };
  const spawners = ['exec', 'execFile', 'execFileSync', 'execSync', 'fork', 'spawn', 'spawnSync'];
  functions(childProcess, 'child_process', spawners, PROCESS_ADVICE);
  // These two are reached by the functions that a library captured before the simulation began.
  functions(Reflect.get(childProcess, 'ChildProcess').prototype, 'child_process', ['spawn'], PROCESS_ADVICE);
  functions(nodeBinding('spawn_sync'), 'child_process', ['spawn'], PROCESS_ADVICE);
  functions(cluster, 'cluster', ['fork'], PROCESS_ADVICE);
  functions(process, 'process', ['execve'], PROCESS_ADVICE);
  functions(process, 'process', ['chdir'], 'use absolute paths, because all machines share one working directory');
  functions(process, 'process', ['dlopen'], 'use a JavaScript or WebAssembly package instead of a native addon');
  functions(fs, 'fs', ['watch', 'watchFile'], WATCH_ADVICE);
  functions(fs.promises, 'fs.promises', ['watch'], WATCH_ADVICE);
  functions(v8, 'v8', ['writeHeapSnapshot'], FAKE_ADVICE);
  functions(process.report, 'process.report', ['writeReport'], FAKE_ADVICE);
  functions(loadIfAvailable('node:inspector') ?? {}, 'inspector', ['open'], FAKE_ADVICE);
  functions(Reflect.get(workerThreads, 'locks') ?? {}, 'navigator.locks', ['query', 'request'], FAKE_ADVICE);
  functions(Atomics, 'Atomics', ['wait', 'waitAsync'], 'wait with a timer');

  replaceClass(replacements, workerThreads, 'Worker', 'worker_threads.Worker', THREAD_ADVICE);
  for (const key of ['MessageChannel', 'BroadcastChannel']) {
    replacements.value(globalThis, key, replaceClass(replacements, workerThreads, key, key, CHANNEL_ADVICE));
  }
  const sqlite = loadIfAvailable('node:sqlite');
  if (sqlite !== undefined) replaceClass(replacements, sqlite, 'DatabaseSync', 'node:sqlite', FAKE_ADVICE);
  replaceFileWrites(replacements);
}

/** Returns the replacement. */
function replaceClass(replacements: Replacements, owner: object, key: string, name: string, advice: string): object {
  const replacement: ObjectConstructor = new Proxy(Reflect.get(owner, key) as ObjectConstructor, {
    construct(target, args, newTarget) {
      const program = currentProgram();
      const construct = (): object => Reflect.construct(target, args, newTarget === replacement ? target : newTarget);
      return program === undefined ? construct() : refuseOrWarn(program, name, advice, construct);
    },
  });
  replacements.value(owner, key, replacement);
  return replacement;
}

/** Returns undefined if Node was built or started without the module. */
function loadIfAvailable(name: string): object | undefined {
  try {
    return withoutWarnings(() => process.getBuiltinModule(name));
  } catch {
    return undefined;
  }
}
