import { spawn } from 'node:child_process';
import { invocationOf } from '../../src/runtimes/host/shell/batch-files.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { MAIN } from '../support/paths.ts';

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program to its end. */
export function execute(
  program: string,
  typed: readonly string[],
  {
    input = '',
    env = {},
    cwd,
  }: { readonly input?: string; readonly env?: Readonly<Record<string, string>>; readonly cwd?: string } = {},
): Promise<CommandResult> {
  return new Promise((resolve, reject) => {
    const { file, words, isBatchFile } = invocationOf([program, ...typed], cwd);
    const child = spawn(file, words, {
      windowsVerbatimArguments: isBatchFile,
      env: { ...process.env, ...env },
      cwd,
      timeout: PATIENCE_MS,
      killSignal: 'SIGKILL',
    });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (chunk) => {
      stdout += chunk;
    });
    child.stderr.on('data', (chunk) => {
      stderr += chunk;
    });
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, stdout, stderr }));
    child.stdin.on('error', () => {}); // a program need not read what it is given
    child.stdin.end(input);
  });
}

/** Runs a `coterie` command line to its end. */
export function coterie(typed: readonly string[], options: Parameters<typeof execute>[2] = {}): Promise<CommandResult> {
  return execute(process.execPath, [MAIN, ...typed], options);
}
