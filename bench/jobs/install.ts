import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Installs BullMQ if it is missing. Returns the reason if it cannot run here. */
export function installBullMq(): string | null {
  if (spawnSync('redis-server', ['--version']).error !== undefined) return 'redis-server is not installed';
  if (existsSync(join(import.meta.dirname, 'node_modules/bullmq'))) return null;
  const install = ['ci', '--prefix', import.meta.dirname, '--ignore-scripts'];
  return spawnSync('npm', install, { stdio: ['ignore', 2, 2] }).status === 0 ? null : `npm ${install.join(' ')} failed`;
}
