/** Runs Go, Maven, npm and the tests, so that no server outlives them. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Subprocess } from '../support/subprocess.ts';

interface Options {
  /** Default: this folder. */
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Receives the lines of stdout, which are then not part of the output. */
  readonly onLine?: (line: string) => void;
}

/** Runs a program, and returns its output. Rejects with that output if it fails. */
export async function run(
  program: string,
  args: readonly string[],
  { cwd = import.meta.dirname, env, onLine }: Options = {},
): Promise<string> {
  // A Go test that panics leaves its members running, so the program gets a process group that can be killed.
  await using running = new Subprocess(program).spawn(program, args, {
    cwd,
    env: { ...process.env, ...env },
    detached: true,
  });
  const { child } = running;
  assert(child.stdout !== null && child.stderr !== null);
  const output: string[] = [];
  createInterface({ input: child.stdout }).on('line', onLine ?? ((line) => output.push(line)));
  createInterface({ input: child.stderr }).on('line', (line) => output.push(line));
  const [code, signal] = await once(child, 'close').catch((cause) => {
    throw cause.code === 'ENOENT' ? new Error(`${program} is not on the PATH`) : cause;
  });
  if (code !== 0) throw new Error([`${program} ended with ${signal ?? `code ${code}`}`, ...output].join('\n'));
  return output.join('\n');
}
