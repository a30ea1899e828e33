import { delimiter } from 'node:path';
import { fileURLToPath } from 'node:url';
import { courseFile } from '../../lab/course/workspace.ts';
import { type ProgramOptions, type RunningProgram, startProgram } from '../../lab/external/child/start-program.ts';

/** Starts a solution for grading, with the checks that find state outside its nodes: in global variables, or in files. */
export function startSolution(command: string | readonly string[], options: ProgramOptions): RunningProgram {
  const path = (name: string): string => fileURLToPath(courseFile(`common/hide-files/${name}`));
  const { NODE_OPTIONS = '', PYTHONPATH } = process.env;
  const secondEnv = {
    // Add 1 ms because the clock is rounded down: a file from the current millisecond predates the solution's start.
    COTERIE_HIDE_FILES_SINCE_MS: String(Date.now() + 1),
    NODE_OPTIONS: `${NODE_OPTIONS} --require ${JSON.stringify(path('preload.cjs'))}`,
    PYTHONPATH: [path(''), ...(PYTHONPATH ? [PYTHONPATH] : [])].join(delimiter),
    PYTHONDONTWRITEBYTECODE: '1',
  };
  return startProgram(command, { ...options, secondEnv, checksRestarts: true });
}
