import { run } from './run.ts';
import type { Terminal } from './terminal.ts';

/** The output and exit code of a command line. */
export interface Printed {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command line in this process, and captures its output. */
export async function runRecorded(typed: readonly string[], changes: Partial<Terminal> = {}): Promise<Printed> {
  const stdout: Buffer[] = [];
  let stderr = '';
  const terminal: Terminal = {
    env: {},
    isTty: false,
    isStderrTty: true, // otherwise a command that takes over two seconds would add progress lines to `stderr`
    write: async (chunk) => void stdout.push(Buffer.from(chunk)),
    warn: (line) => {
      stderr += `${line}\n`;
    },
    progress: () => {},
    input: async () => '',
    interrupted: () => new Promise(() => {}),
    notifyParent: () => {},
    ...changes,
  };
  const code = await run(typed, terminal);
  return { code, stdout: Buffer.concat(stdout).toString(), stderr };
}
