import { once } from 'node:events';
import { createServer } from 'node:net';
import { type Endpoint, formatEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { ListenError } from '../../runtimes/host/net/listen-error.ts';
import { openUdpLink } from '../../runtimes/host/net/udp-link.ts';

const NO_IPV6_CODES = new Set(['EAFNOSUPPORT', 'EPROTONOSUPPORT', 'EADDRNOTAVAIL']);

/**
 * Checks that a port is free by binding and releasing it.
 * @throws ListenError  if the port cannot be bound
 */
export async function checkPort(at: Endpoint, who: 'clients' | 'peers' | 'metrics' | 'request-reply'): Promise<void> {
  const [take, kind] = who === 'request-reply' ? [takeUdp, 'UDP '] : [takeTcp, ''];
  await take(at).catch((error: unknown) => {
    const cause = error instanceof ListenError ? error.cause : error;
    throw new ListenError(`for ${who} on ${kind}${formatEndpoint(at)}`, cause);
  });
}

/** Returns false if the kernel or a sandbox has no IPv6 sockets. Other errors are left to the real listener. */
export function hasIpv6(): Promise<boolean> {
  return takeTcp({ host: '::', port: 0 }).then(
    () => true,
    ({ code }: NodeJS.ErrnoException) => !NO_IPV6_CODES.has(code ?? ''),
  );
}

async function takeTcp({ host, port }: Endpoint): Promise<void> {
  const server = createServer();
  await once(server.listen({ host, port, exclusive: true }), 'listening');
  await new Promise<void>((resolve) => server.close(() => resolve()));
}

async function takeUdp(listen: Endpoint): Promise<void> {
  const link = await openUdpLink(listen, () => undefined);
  await link.close();
}
