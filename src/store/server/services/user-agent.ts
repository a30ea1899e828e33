import { OLD_USER_AGENT } from '../maintenance/backup-file.ts';

/** Returns whether a call comes from Coterie's client or CLI, of any release. */
export function isOwnClient(headers: ReadonlyMap<string, string>): boolean {
  const userAgent = headers.get('user-agent') ?? '';
  return userAgent === OLD_USER_AGENT || userAgent.startsWith('coterie/');
}
