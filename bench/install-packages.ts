import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Installs the npm packages of a benchmark's peer, unless they are installed. Returns the reason if that fails. */
export function installPackages(directory: string): string | null {
  if (existsSync(join(directory, 'node_modules/.package-lock.json'))) return null;
  const install = ['ci', '--prefix', directory, '--ignore-scripts'];
  return spawnSync('npm', install, { stdio: ['ignore', 2, 2] }).status === 0 ? null : `npm ${install.join(' ')} failed`;
}
