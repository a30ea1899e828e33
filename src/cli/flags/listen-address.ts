import { type Endpoint, isWildcard } from '../../runtimes/host/net/endpoint.ts';
import { hasIpv6 } from '../../store/admin/ports.ts';
import { parseHostPort } from './host-port.ts';

/**
 * Parses an address to listen on. As in Go, `[::]` means all interfaces: IPv6 and IPv4, or only IPv4 on a machine
 * without IPv6.
 */
export async function parseListenAddress(given: string, flag: string): Promise<Endpoint> {
  const { host, port } = parseHostPort(given, flag);
  const isAllIpv6 = host.includes(':') && isWildcard(host);
  return { host: isAllIpv6 && !(await hasIpv6()) ? '0.0.0.0' : host, port };
}
