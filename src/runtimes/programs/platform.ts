/** Replaces the parts of Node that depend on the real world, for as long as any simulation runs in this process. */
import { syncBuiltinESMExports } from 'node:module';
import { replaceThreadPool } from './io/thread-pool.ts';
import { replaceUnsupported } from './io/unsupported.ts';
import { replaceModules } from './modules/loader.ts';
import { replaceNetwork } from './node-internals/network/replace.ts';
import { replaceOutput } from './output.ts';
import { replaceProcess } from './process.ts';
import { replaceRandomness } from './randomness.ts';
import { Replacements } from './replacements.ts';
import { withoutFakeTimers } from './time/fake-timers.ts';
import { replaceTime } from './time/time.ts';
import { replaceInContexts } from './vm-contexts.ts';

const PARTS: readonly ((replacements: Replacements) => void)[] = [
  replaceTime,
  replaceThreadPool,
  replaceRandomness,
  replaceInContexts,
  replaceNetwork,
  replaceProcess,
  replaceOutput,
  replaceUnsupported,
  replaceModules,
];

const replacements = new Replacements();
let userCount = 0;

/**
 * Installs the replacements until the result is disposed. Calls may overlap.
 * @param replaceMore  makes further replacements. It must be the same in every call
 */
export function replacePlatform(replaceMore: (replacements: Replacements) => void): Disposable {
  if (userCount === 0) {
    for (const replace of [...PARTS, replaceMore]) replace(replacements);
    withoutFakeTimers(syncBuiltinESMExports);
  }
  userCount += 1;
  return {
    [Symbol.dispose]() {
      userCount -= 1;
      if (userCount > 0) return;
      replacements.restore();
      withoutFakeTimers(syncBuiltinESMExports);
    },
  };
}
