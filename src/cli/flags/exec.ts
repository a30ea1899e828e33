import { shellWord } from '../../runtimes/host/shell/words.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import { SECOND_MS } from '../values/duration.ts';

/**
 * The `--exec` flags. They are read only from the command line, so that neither the environment nor a config file can
 * name a program to run.
 */
export const EXEC_FLAGS: Readonly<Record<string, Flag>> = {
  exec: { value: 'COMMAND', help: 'Run this shell command as the external nodes; see docs/lab/external-nodes.md' },
  'exec-nodes': { value: 'NAME,…', help: 'With --exec, also replace these nodes with the program', requires: 'exec' },
  'exec-timeout': { value: 'TIME', help: 'With --exec, the time that the program has for one step (default: 10s)' },
};

export interface Exec {
  readonly command: string;
  /** The nodes to replace, besides those that the module declares external. */
  readonly nodes: readonly string[];
  readonly stepTimeoutMs: number | undefined;
}

/** Parses the `--exec` flags. Returns null without `--exec`. */
export function parseExec(given: Arguments): Exec | null {
  const command = given.text('exec');
  // Checked here instead of with `requires`, because `--solution` accepts --exec-timeout without --exec.
  if (command === undefined && given.has('exec-timeout')) throw new UsageError('--exec-timeout requires --exec');
  if (command === undefined) return null;
  if (command.trim() === '')
    throw new UsageError(`--exec must be a command, such as --exec ${shellWord('python3 node.py')}`);
  return {
    command,
    nodes:
      given
        .text('exec-nodes')
        ?.split(',')
        .map((name) => name.trim()) ?? [],
    stepTimeoutMs: parseStepTimeout(given),
  };
}

export function parseStepTimeout(given: Arguments): number | undefined {
  return given.duration('exec-timeout', { bareMs: SECOND_MS, minMs: 1, maxMs: 86_400 * SECOND_MS });
}

/** Returns the `--exec` flags as they were typed, for a follow-up command. */
export function execWords(given: Arguments): string[] {
  return given.typedWords(Object.keys(EXEC_FLAGS));
}
