/**
 * Decides which modules a trace, recording or scenario may load. These files name the code to run and may be untrusted,
 * so they may name only a catalogue protocol, a shipped example, or a module in the user's project. Any other module
 * must be named explicitly with `--module`.
 */

import { existsSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { argumentWords, flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import { STORE } from '../../store/verification/scenarios/system.ts';
import { type Flag, UsageError } from '../command.ts';
import { entryFile } from './catalogue.ts';
import { locate } from './import-module.ts';
import { isModule } from './protocol-named.ts';

const EXAMPLES = fileURLToPath(new URL('../../../examples', import.meta.url));

export const MODULE_FLAG: Readonly<Record<string, Flag>> = {
  module: {
    value: 'FILE',
    help: 'Run this module instead of the one named in the file; required for modules outside the project',
  },
};

/**
 * Returns the module to load for a trace, recording or scenario, and throws if that file may not load it. Every module
 * name read from such a file must be checked here, because the file may be untrusted.
 * @param named  the module that the file names
 * @param explicit  the value of `--module`, which overrides `named`
 */
export function chooseModule(named: string, explicit: string | undefined): string {
  if (explicit !== undefined) {
    if (isModule(explicit)) return explicit;
    throw new UsageError(`--module must be a module (.ts, .js) or a protocol from the catalogue: got '${explicit}'`);
  }
  const shown = JSON.stringify(named);
  if (!isModule(named)) {
    throw new UsageError(
      `the trace or scenario names ${shown}, which is not a module: name the module to run with --module FILE`,
    );
  }
  if (isMissingModule(named)) {
    throw new UsageError(
      `the trace or scenario names the module ${shown}, which does not exist: give its path with --module FILE`,
    );
  }
  if (mayFileChoose(named)) return named;
  throw new UsageError(
    `the trace or scenario names the module ${shown}, which is outside the project's own code in ${projectDirectory()}: ` +
      'if you trust that module, name it yourself with --module FILE',
  );
}

/**
 * Throws if `--module` was given. Call it when the input does not name a module to override, so that the flag is not
 * silently ignored.
 */
export function refuseModuleFlag(explicit: string | undefined, what: string): void {
  if (explicit === undefined) return;
  throw new UsageError(
    `--module replaces the module that a trace or scenario names, but ${what} does not name one: remove --module`,
  );
}

/**
 * Returns the arguments, quoted for a shell, with which `replay` or `studio` runs a trace that was just saved.
 * @param isOnlyShown  whether the trace has recorded states and is not executed, so that it needs no module
 */
export function traceArguments(trace: string, subject: string, isOnlyShown = false): string {
  const flag = !isOnlyShown && isModule(subject) && !mayFileChoose(subject) ? flagWords('module', subject) : [];
  return shellLine(argumentWords([trace], flag));
}

export function isMissingModule(subject: string): boolean {
  return isModule(subject) && !existsSync(locate(subject));
}

/** Returns whether the code that a trace ran is part of this package: the store, a built-in protocol, or an example. */
export function isShippedSubject(subject: string): boolean {
  if (subject === STORE || entryFile(subject) !== null) return true;
  return partsBelow(realPathOf(EXAMPLES), realPathOf(locate(subject))) !== null;
}

function mayFileChoose(module: string): boolean {
  if (isShippedSubject(module)) return true;
  const file = realPathOf(locate(module));
  const project = projectDirectory();
  const parts = partsBelow(project, file);
  if (parts === null || parts.some((part) => part.toLowerCase() === 'node_modules')) return false;
  return parts.length === 1 || !isRootOrHome(project);
}

/** The project is the nearest directory with a package.json, or else the working directory. */
function projectDirectory(): string {
  const working = realPathOf('.');
  for (let directory = working; !isRootOrHome(directory); directory = dirname(directory)) {
    if (existsSync(join(directory, 'package.json'))) return directory;
  }
  return working;
}

/**
 * Returns whether this is `/` or the home directory. Their subdirectories hold unrelated code, so they are not trusted
 * as part of the project.
 */
function isRootOrHome(directory: string): boolean {
  return directory === dirname(directory) || directory === realPathOf(homedir());
}

/** Returns the path from a directory to a file, or null if the file is not below the directory. */
function partsBelow(directory: string, file: string): string[] | null {
  const path = relative(directory, file);
  const parts = path.split(sep);
  return isAbsolute(path) || parts[0] === '..' ? null : parts;
}

/** Resolves `..` before symbolic links, as `importModule` does. */
function realPathOf(path: string): string {
  const absolute = resolve(path);
  return existsSync(absolute) ? realpathSync.native(absolute) : absolute;
}
