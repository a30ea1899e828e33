import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { promisify } from 'node:util';
import { ROOT } from '../support/paths.ts';

const execute = promisify(execFile);

/** A project that depends on this package, and holds the examples and scenarios of version 0.1. */
export const project = await mkdtemp(join(tmpdir(), 'coterie-0.1-'));
after(() => rm(project, { recursive: true }));
await execute('tar', ['-xzf', join(import.meta.dirname, '0.1.tgz'), '-C', project]);
await writeFile(join(project, 'package.json'), '{ "type": "module" }');
await mkdir(join(project, 'node_modules'));
await symlink(ROOT, join(project, 'node_modules/coterie'));

/** Runs Node in the project. Returns the exit code, and the output of both streams. */
export async function node(...words: string[]): Promise<{ code: number; output: string }> {
  const running = execute(process.execPath, ['--conditions=coterie-source', ...words], { cwd: project });
  const { code = 0, stdout, stderr } = await running.catch((error) => error);
  return { code, output: stdout + stderr };
}

export const coterie = (...words: string[]) => node(join(ROOT, 'src/cli/main.ts'), ...words);
