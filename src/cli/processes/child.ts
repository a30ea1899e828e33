import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { constants } from 'node:os';
import { errorMessage } from '../../kernel/realms.ts';
import { type Invocation, invocationOf } from '../../runtimes/host/shell/batch-files.ts';
import { CommandFailure } from '../command.ts';
import { endProcessTree, markEnvironment } from './process-tree.ts';

/**
 * Additional signals that the caller of `runChild` must handle. By default they would kill the caller and orphan the
 * child.
 */
export const FATAL_SIGNALS: readonly NodeJS.Signals[] = ['SIGQUIT', 'SIGUSR2'];

interface ChildOptions {
  /** Variables added to the inherited environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Terminates the child and its descendants when aborted. */
  readonly signal: AbortSignal;
  /**
   * Text for the child's stdin. If set, the child is detached and does not receive the terminal's Ctrl-C. Otherwise the
   * child shares this process's stdin and its Ctrl-C.
   */
  readonly input?: string;
  /** Time between SIGTERM and SIGKILL. Default: five seconds. */
  readonly graceMs?: number;
  /** Receives the child's stdout, which is otherwise inherited. */
  readonly onOutput?: ((chunk: Buffer) => void) | undefined;
}

/**
 * Runs a program with inherited stdout and stderr. Returns its exit code, or 128 plus the signal number, like a shell.
 * After an abort, it returns only when the program's descendants have ended too.
 */
export async function runChild(
  [program = '', ...typed]: readonly string[],
  { env, signal, input, graceMs, onOutput }: ChildOptions,
): Promise<number> {
  signal.throwIfAborted();
  const isDetached = input !== undefined;
  const marker = randomUUID();
  const { file, words, isBatchFile } = prepareInvocation(program, typed);
  const child = spawn(file, words, {
    stdio: [isDetached ? 'pipe' : 'inherit', onOutput === undefined ? 'inherit' : 'pipe', 'inherit'],
    env: markEnvironment({ ...originalEnvironment(), ...env }, marker),
    // A detached cmd.exe has no console, so the programs that it starts would each open a window.
    detached: isDetached && !isBatchFile,
    windowsVerbatimArguments: isBatchFile,
  });
  child.stdin?.on('error', () => {}); // the child may exit without reading its input
  child.stdin?.end(input);
  if (onOutput !== undefined) child.stdout?.on('data', onOutput);
  let ended: Promise<void> | undefined;
  const end = (): void => {
    // A process that could not be found or killed may still hold the pipe open.
    ended = endProcessTree({ child, isGroupLeader: isDetached, marker }, graceMs).then(
      () => void child.stdout?.destroy(),
    );
  };
  signal.addEventListener('abort', end, { once: true });
  try {
    return await new Promise((resolve, reject) => {
      child.once('error', (error) => reject(cannotRun(program, error)));
      child.once('close', (code, killedBy) => resolve(code ?? 128 + constants.signals[killedBy ?? 'SIGTERM']));
    });
  } finally {
    signal.removeEventListener('abort', end);
    await ended;
  }
}

function prepareInvocation(program: string, typed: readonly string[]): Invocation {
  try {
    return invocationOf([program, ...typed]);
  } catch (error) {
    throw cannotRun(program, error);
  }
}

function cannotRun(program: string, error: unknown): CommandFailure {
  return new CommandFailure(`cannot run '${program}': ${errorMessage(error)}`);
}

/** Restores the variables that scripts/release/launcher.sh hides from the bundled Node. */
function originalEnvironment(): NodeJS.ProcessEnv {
  const { ORIGINAL_NODE_OPTIONS: options, ORIGINAL_NODE_PATH: path, ...others } = process.env;
  return {
    ...(options !== undefined && { NODE_OPTIONS: options }),
    ...(path !== undefined && { NODE_PATH: path }),
    ...others,
  };
}
