import { accessSync, constants, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { buildSolution, type Executable, uncompiled } from '../../lab/course/build.ts';
import type { Lab } from '../../lab/course/lab.ts';
import { detectLanguage, MANIFEST_FILE, readManifest } from '../../lab/course/workspace.ts';
import type { Arguments } from '../arguments.ts';
import { UsageError } from '../command.ts';
import { isLabModule, loadLab } from './load-lab.ts';

export interface Solution {
  readonly directory: string;
  readonly lab: Lab;
  /** Compiles the files as they are now, if the language needs it. */
  readonly build: () => Executable;
}

/** Reads `--lab` and `--exec`, which replace what the directory's `lab.json` says. */
export async function findSolution(given: Arguments, directory: string): Promise<Solution> {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`'${directory}' is not a directory: name the one that 'lab new' created`);
  // Otherwise a directory of another user would look like a submission without files.
  accessSync(directory, constants.X_OK);
  // A grader names the lab, and then nothing in the student's lab.json counts.
  const named = given.text('lab');
  const manifest = named === undefined ? readManifest(directory) : null;
  const fromManifest = manifest && (isLabModule(manifest.lab) ? resolve(directory, manifest.lab) : manifest.lab);
  const name = named ?? fromManifest;
  if (name === null)
    throw new UsageError(
      `${resolve(directory)} has no ${MANIFEST_FILE}: name the directory that 'lab new' created, or add --lab LAB`,
    );
  const lab = await loadLab(name);
  const command = given.text('exec');
  const build = (): Executable =>
    command === undefined
      ? buildSolution(directory, manifest?.language ?? detectLanguage(directory))
      : uncompiled(command);
  return { directory, lab, build };
}
