import { execFileSync } from 'node:child_process';

/**
 * Shards a running store at these bounds, with three voters in the core. It turns off splits for load, which would
 * change the number of shards during a run.
 *
 * @param program  the file of the `coterie` command
 */
export function growAt(program: string, address: string, bounds: readonly string[]): void {
  const flags = ['--at', bounds.join(), '--core-voters', '3', '--split-load', '1000000', '--endpoints', address];
  execFileSync(process.execPath, [program, 'shards', 'grow', ...flags], { stdio: 'pipe' });
}
