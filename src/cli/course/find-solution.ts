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
  /** Compiles the solution's current files, if its language needs a build. */
  readonly build: () => Executable;
}

/** Finds the solution in `directory`. `--lab` and `--exec` override the directory's `lab.json`. */
export async function findSolution(given: Arguments, directory: string): Promise<Solution> {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`'${directory}' is not a directory: name the one that 'lab new' created`);
  // Check access first. Otherwise another user's directory would look like an empty submission.
  accessSync(directory, constants.X_OK);
  // If a grader passes --lab, the student's lab.json is ignored entirely.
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
