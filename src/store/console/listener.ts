/** Opens the port for the `console` option of `open()`. It is imported lazily, because it loads the HTTP server. */
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import type { ConsoleMode } from '../api/console.ts';
import type { SecurityOptions } from '../api/security/options.ts';
import { serveSite } from '../server/etcd.ts';
import type { Listener, MemberKind, ServerParts } from '../server/index.ts';
import { checkExposure, loadSecurity } from '../server/security.ts';
import { memberConsole } from './member.ts';

/** Validates the settings before the member starts, and returns the function that opens the port. */
export async function consoleListener(
  kind: MemberKind['type'],
  at: Endpoint,
  mode: ConsoleMode | undefined,
  access: SecurityOptions,
  onListening: (url: string) => void,
): Promise<(parts: ServerParts) => Promise<Listener>> {
  const security = loadSecurity(access);
  await checkExposure(security, at);
  return async (parts) => {
    const listener = await serveSite({
      ...parts,
      ...security,
      ...at,
      console: memberConsole(mode, kind !== 'instance'),
    });
    onListening(`${security.tls === undefined ? 'http' : 'https'}://${listener.address}/`);
    return listener;
  };
}
