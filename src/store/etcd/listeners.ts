/** Checks the addresses that a member will listen on, and reports the ports that the system chose. */

import { ListenError } from '../../runtimes/host/net/listen-error.ts';
import { checkPort } from '../admin/ports.ts';
import type { EtcdConfig } from './config.ts';
import { formatUrl, type Url } from './urls.ts';

const ALL_IPV4 = '0.0.0.0';
/** Node listens on this address for both IPv6 and IPv4. */
const ALL_INTERFACES = '::';

/**
 * Checks that every listen URL is free. Returns the `0.0.0.0` URLs that should also accept IPv6, as they do in etcd. A
 * URL is left out if the machine has no IPv6, or if its port has another IPv6 listener.
 * @throws ListenError
 */
export async function checkListeners(config: EtcdConfig, warnings: string[]): Promise<ReadonlySet<Url>> {
  const kinds = [
    ['clients', config.clientListeners],
    ['peers', config.peerListeners],
    ['metrics', config.metricsListeners],
  ] as const;
  const all = kinds.flatMap(([, urls]) => urls);
  const dualStack = new Set<Url>();
  for (const [who, urls] of kinds) {
    for (const url of urls) {
      await checkPort(url, who);
      const sharesPort = url.port !== 0 && all.some((other) => other !== url && other.port === url.port);
      if (url.host !== ALL_IPV4 || sharesPort) continue;
      try {
        await checkPort({ ...url, host: ALL_INTERFACES }, who);
        dualStack.add(url);
      } catch (error) {
        if (!(error instanceof ListenError)) throw error;
        if (error.code === 'portInUse') warnings.push(`${formatUrl(url)} answers over IPv4 only: ${error.message}`);
      }
    }
  }
  return dualStack;
}

export function bindAddressOf(url: Url, dualStack: ReadonlySet<Url>): Url {
  return dualStack.has(url) ? { ...url, host: ALL_INTERFACES } : url;
}

/**
 * Replaces port 0 in the advertised client URLs with the port that the system chose for a listener.
 * @param boundPorts  the actual port of each client listener
 */
export function withBoundPorts({ clientUrls }: EtcdConfig, boundPorts: ReadonlyMap<Url, number>): Url[] {
  return clientUrls.map((url) => {
    const candidates = [...boundPorts].filter(([{ scheme, port }]) => scheme === url.scheme && port === 0);
    const [, port] = candidates.find(([{ host }]) => host === url.host) ?? candidates[0] ?? [];
    return url.port === 0 && port !== undefined ? { ...url, port } : url;
  });
}
