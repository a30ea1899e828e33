/**
 * Replaces the parts of Node that depend on the real world, for as long as any simulation runs in this process.
 *
 * The locale, `performance.nodeTiming`, the numeric ids of timers and the files under `/proc` still show the real process.
 */
import { syncBuiltinESMExports } from 'node:module';
import { replaceAbortSignals } from './abort-signals.ts';
import { warnProcessOnce } from './io/real-call.ts';
import { replaceThreadPool } from './io/thread-pool.ts';
import { replaceUnsupported } from './io/unsupported.ts';
import { replaceModules } from './modules/loader.ts';
import { replaceNetwork } from './node-internals/network/replace.ts';
import { replaceSubscribers } from './node-internals/subscribers.ts';
import { replaceWorkingDirectory } from './node-internals/working-directory.ts';
import { replaceOutput } from './output.ts';
import { replaceProcess } from './process.ts';
import { replaceRandomness } from './randomness.ts';
import { Replacements } from './replacements.ts';
import { withoutFakeTimers } from './time/fake-timers.ts';
import { replaceTime } from './time/time.ts';
import { replaceInContexts } from './vm-contexts.ts';

const PARTS: readonly ((replacements: Replacements) => void)[] = [
  replaceTime,
  replaceAbortSignals,
  replaceThreadPool,
  replaceRandomness,
  replaceInContexts,
  replaceNetwork,
  replaceProcess,
  replaceOutput,
  replaceUnsupported,
  replaceWorkingDirectory,
  replaceSubscribers,
  replaceModules,
];

const replacements = new Replacements();
let userCount = 0;

const TESTED_VERSIONS = [26];

function checkPlatform(): void {
  if (!(process.getBuiltinModule('node:fs') instanceof Object)) {
    throw new Error(
      "simulate() cannot run under Jest or in another sandbox that has its own globals: run this file with node --test, or in Vitest's pool forks or threads",
    );
  }
  if (TESTED_VERSIONS.includes(Number.parseInt(process.versions.node, 10))) return;
  warnProcessOnce(
    `simulate() has not been tested on Node ${process.versions.node}, so runs may fail or not repeat: use Node ${TESTED_VERSIONS.join(' or ')}`,
  );
}

/**
 * Installs the replacements until the result is disposed. Calls may overlap.
 * @param replaceMore  makes further replacements. It must be the same in every call
 */
export function replacePlatform(replaceMore: (replacements: Replacements) => void): Disposable {
  if (userCount === 0) {
    checkPlatform();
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
