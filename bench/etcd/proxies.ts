import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** The listening ends of TCP proxies on loopback. */
export class Proxies {
  readonly #servers: Server[] = [];

  /** Listens on a free port, and returns its address. */
  async listen(onConnection: (socket: Socket) => void): Promise<string> {
    const server = createServer({ noDelay: true }, onConnection).listen(0, '127.0.0.1');
    this.#servers.push(server);
    await once(server, 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }
}

export function dial(address: string): Socket {
  return connect({ host: '127.0.0.1', port: Number(address.split(':')[1]), noDelay: true });
}

/** Returns a process's local TCP ports. All peers dial the same address, so only the source port identifies them. */
export function portsOf(pid: number): Set<number> {
  const files = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return []; // it was closed meanwhile
    }
  });
  const rows = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
  const own = rows.filter((row) => files.includes(`socket:[${row[9]}]`));
  return new Set(own.map(([, local = '']) => Number.parseInt(local.slice(-4), 16)));
}
