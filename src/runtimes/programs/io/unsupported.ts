/** Reports the calls that would make a run depend on the real world, before they have any effect. */
import childProcess from 'node:child_process';
import cluster from 'node:cluster';
import fs from 'node:fs';
import v8 from 'node:v8';
import workerThreads from 'node:worker_threads';
import { internalSpawners } from '../node-internals/aliases.ts';
import { withoutWarnings } from '../node-internals/binding.ts';

import type { Construction, Replacements } from '../replacements.ts';
import { openBroadcastChannel, replaceBroadcastChannel } from './broadcast-channel.ts';
import { replaceFileWrites } from './file-writes.ts';
import { refuseOrWarn } from './real-call.ts';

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
  for (const owner of internalSpawners()) functions(owner, 'child_process', ['spawn'], PROCESS_ADVICE);
  functions(cluster, 'cluster', ['fork'], PROCESS_ADVICE);
  functions(process, 'process', ['execve'], PROCESS_ADVICE);
  functions(process, 'process', ['chdir'], 'use absolute paths, or pass cwd to start()');
  functions(process, 'process', ['dlopen'], 'use a JavaScript or WebAssembly package instead of a native addon');
  functions(fs, 'fs', ['watch', 'watchFile'], WATCH_ADVICE);
  functions(fs.promises, 'fs.promises', ['watch'], WATCH_ADVICE);
  functions(v8, 'v8', ['writeHeapSnapshot'], FAKE_ADVICE);
  functions(process.report, 'process.report', ['writeReport'], FAKE_ADVICE);
  functions(loadIfAvailable('node:inspector') ?? {}, 'inspector', ['open'], FAKE_ADVICE);
  functions(loadIfAvailable('node:ffi') ?? {}, 'ffi', ['dlopen'], FAKE_ADVICE);
  functions(Reflect.get(workerThreads, 'locks') ?? {}, 'navigator.locks', ['query', 'request'], FAKE_ADVICE);
  functions(Atomics, 'Atomics', ['wait', 'waitAsync'], 'wait with a timer');

  replacements.construct(workerThreads, 'Worker', refusing('worker_threads.Worker', THREAD_ADVICE));
  const channels: Record<string, Construction> = {
    MessageChannel: refusing('MessageChannel', CHANNEL_ADVICE),
    // Machines that start from functions share their modules, and so may share a real channel.
    BroadcastChannel: (program, real) =>
      (program.file === null ? refusing('BroadcastChannel', CHANNEL_ADVICE) : openBroadcastChannel)(program, real),
  };
  for (const [key, construct] of Object.entries(channels)) {
    replacements.value(globalThis, key, replacements.construct(workerThreads, key, construct));
  }
  replaceBroadcastChannel(replacements);
  const sqlite = loadIfAvailable('node:sqlite');
  if (sqlite !== undefined) {
    const refused = replacements.construct(sqlite, 'DatabaseSync', refusing('node:sqlite', FAKE_ADVICE));
    if ('Database' in sqlite) replacements.value(sqlite, 'Database', refused); // the same class, by its newer name
  }
  replaceFileWrites(replacements);
}

function refusing(name: string, advice: string): Construction {
  return (program, real) => refuseOrWarn(program, name, advice, real);
}

/** Returns undefined if Node was built or started without the module. */
function loadIfAvailable(name: string): object | undefined {
  try {
    return withoutWarnings(() => process.getBuiltinModule(name));
  } catch {
    return undefined;
  }
}
