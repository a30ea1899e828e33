import { spawnSync } from 'node:child_process';
import { installPackages } from '../install-packages.ts';

/** Installs BullMQ if it is missing. Returns the reason if it cannot run here. */
export function installBullMq(): string | null {
  if (spawnSync('redis-server', ['--version']).error !== undefined) return 'redis-server is not installed';
  return installPackages(import.meta.dirname);
}
