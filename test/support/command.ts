import { once } from 'node:events';
import { invocationOf } from '../../src/runtimes/host/shell/batch-files.ts';
import { MAIN } from './paths.ts';
import { Subprocess } from './subprocess.ts';
import { PATIENCE_MS } from './until.ts';

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program to its end. */
export async function execute(
  program: string,
  typed: readonly string[],
  {
    input = '',
    env = {},
    cwd,
  }: { readonly input?: string; readonly env?: Readonly<Record<string, string>>; readonly cwd?: string } = {},
): Promise<CommandResult> {
  const { file, words, isBatchFile } = invocationOf([program, ...typed], cwd);
  const command = new Subprocess(program).spawn(file, words, {
    stdio: 'pipe',
    windowsVerbatimArguments: isBatchFile,
    env: { ...process.env, ...env },
    cwd,
    timeout: PATIENCE_MS,
    killSignal: 'SIGKILL',
  });
  command.child.stdin?.on('error', () => {}); // the program may exit without reading its stdin
  command.child.stdin?.end(input);
  const [code] = await once(command.child, 'close'); // rejects if the program cannot start
  return { code, stdout: command.stdout, stderr: command.complaints };
}

/** Runs a `coterie` command line to its end. */
export function coterie(typed: readonly string[], options: Parameters<typeof execute>[2] = {}): Promise<CommandResult> {
  return execute(process.execPath, [MAIN, ...typed], options);
}

/** Rewrites a command that the CLI has printed, so that `sh` runs it with this checkout's sources. */
export function pasted(line: string): string {
  return line.trim().replace(/^coterie /, () => `'${process.execPath}' '${MAIN}' `);
}
