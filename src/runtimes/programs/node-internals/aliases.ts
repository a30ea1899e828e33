/** Node's undocumented aliases of public functions. They must be replaced along with those functions. */
import { ChildProcess } from 'node:child_process';
import { nodeBinding } from './binding.ts';

export const RANDOM_BYTES_ALIASES: readonly string[] = ['prng', 'pseudoRandomBytes', 'rng'];
export const NATIVE_EXIT = 'reallyExit';

/** Returns the objects whose `spawn` starts every process, even for a function captured before the simulation began. */
export function internalSpawners(): object[] {
  return [ChildProcess.prototype, nodeBinding('spawn_sync')];
}
