import { createServer, type Server } from 'node:net';
import { until } from './until.ts';

// Stay below 32,768, where ephemeral ports start: the OS could give such a port to another socket while a member is
// stopped.
const PORTS = { first: 24_000, end: 32_000, perBlock: 100 };
const own = ownPorts();

/** Finds ports that nobody listens on, and that no other test gets while this process lives. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, async () => (await own.next()).value));
}

/** Port offsets of the three members of `coterie up`, relative to its base port. */
export const UP_OFFSETS: readonly number[] = [0, 10_000, 20_000];
/**
 * Base ports for `coterie up`. Even with `UP_OFFSETS`, they avoid `PORTS`, the default ports and the ephemeral range.
 */
const UP_PORTS = { first: 12_400, end: 12_760, perBlock: 4 };

/**
 * Finds a base port for `coterie up`, which uses up to three ports per member. This process reserves the block by
 * listening on a fourth.
 */
export async function portForUp(): Promise<number> {
  for (let port = UP_PORTS.first; port < UP_PORTS.end; port += UP_PORTS.perBlock) {
    if ((await listen(createServer().unref(), port + 3).catch(() => null)) === null) continue;
    const needed = UP_OFFSETS.flatMap((offset) => [0, 1, 2].map((listener) => port + offset + listener));
    if ((await Promise.all(needed.map(isFree))).every(Boolean)) return port;
  }
  throw new Error(`no port from ${UP_PORTS.first} to ${UP_PORTS.end} is left; end the tests that still run`);
}

/** Ports for fixtures that store their members' addresses. They are in a block that `freePorts` never uses. */
export const FIXED_PORTS: readonly number[] = [1, 2, 3, 4].map((offset) => PORTS.end + offset);

/** Waits until this process owns `FIXED_PORTS`. */
export async function holdFixedPorts(): Promise<void> {
  await until(
    () => listen(createServer().unref(), PORTS.end).catch(() => undefined),
    () => `another process holds port ${PORTS.end}`,
  );
}

/** Yields ports that this process has reserved. It reserves a block of ports by listening on the block's first port. */
async function* ownPorts(): AsyncGenerator<number, never> {
  for (let block = PORTS.first; block < PORTS.end; block += PORTS.perBlock) {
    if ((await listen(createServer().unref(), block).catch(() => null)) === null) continue;
    for (let port = block + 1; port < block + PORTS.perBlock; port += 1) if (await isFree(port)) yield port;
  }
  throw new Error(`no port from ${PORTS.first} to ${PORTS.end} is left; end the tests that still run`);
}

export async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  try {
    await listen(server, port);
    await close(server);
    return true;
  } catch {
    return false;
  }
}

/** Listens on `port`, or on any free port if it is 0, and returns the bound port. */
export function listen(server: Server, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => {
      const address = server.address();
      resolve(address === null || typeof address === 'string' ? 0 : address.port);
    });
  });
}

export function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
