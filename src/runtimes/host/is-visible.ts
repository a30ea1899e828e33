import { existsSync } from 'node:fs';

/** Like `existsSync`, but returns false where Node's permission model would throw. */
export function isVisible(path: string): boolean {
  try {
    return existsSync(/* turbopackIgnore: true */ path);
  } catch {
    return false;
  }
}
