import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { findTool, skipWithout } from '../tools.ts';
import { MAIN } from '../support/paths.ts';

export const CHROMIUM: string = findTool('chromium') ?? findTool('chromium-browser') ?? '';
export const skip: string | false = CHROMIUM === '' && skipWithout('chromium');

/** Runs `coterie studio` until the test ends, and returns the address that it prints. */
export async function startStudio(
  t: TestContext,
  typed: readonly string[],
  {
    cwd,
    env,
    main = MAIN,
  }: { readonly cwd?: string; readonly env?: Readonly<Record<string, string>>; readonly main?: string } = {},
): Promise<string> {
  const child = spawn(process.execPath, [main, 'studio', ...typed], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  t.after(async () => {
    child.kill('SIGINT');
    await exited;
  });
  for await (const line of createInterface({ input: child.stdout })) {
    const [address] = /http:\S+/.exec(line) ?? [];
    if (address !== undefined) return address;
  }
  throw new Error('the studio ended');
}
