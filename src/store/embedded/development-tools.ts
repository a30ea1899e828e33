/** Warns of a data directory that a development tool would delete, or would take for source code. */

import { basename, dirname, join, resolve } from 'node:path';
import { type DataPath, dataPath } from '../../runtimes/host/directory/data-path.ts';
import { isVisible } from '../../runtimes/host/is-visible.ts';
import { warnOnce } from '../client/kv/warnings.ts';
import { findNodemonProblem } from './nodemon.ts';

/** Call it before the directory is opened, because nodemon then ends the process. */
export async function warnOfDevelopmentTools(directory: string | DataPath): Promise<void> {
  const { path, name, base } = dataPath(directory);

  const build = findNextBuild(path);
  if (build !== null) {
    const problem = `the data directory "${path}" is inside "${build}", which the next "next build" deletes with all its data`;
    const remedy =
      'Before that build, stop the server, move the directory elsewhere, and pass its absolute path to open()';
    warnOnce('directoryInBuild', path, `${problem}. ${remedy}`);
  }

  const problem = await findNodemonProblem(resolve(base, name), base, process.env);
  if (problem !== null) warnOnce('directoryWatched', path, problem);
}

/** Returns the build folder of Next.js that contains `path`, or null. Its name can be changed with `distDir`. */
function findNextBuild(path: string): string | null {
  for (let folder = path; folder !== dirname(folder); folder = dirname(folder)) {
    const manifest = join(/* turbopackIgnore: true */ folder, 'required-server-files.json');
    if (basename(folder) === '.next' || isVisible(manifest)) return folder;
  }
  return null;
}
