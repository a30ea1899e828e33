/** A machine's name and aliases resolve to its address, `localhost` to loopback, and nothing else resolves. */
import type os from 'node:os';
import type { Program } from '../program.ts';
import { canonical, isLoopback } from './addresses.ts';

export function addressOf({ host, aliases }: Program, hostname: string, family: number): string | undefined {
  const name = normalize(hostname);
  if (name === 'localhost' || name.endsWith('.localhost')) return family === 6 ? '::1' : '127.0.0.1';
  const wanted = machineName(aliases, hostname).toLowerCase();
  const machine = host.network.host.machines().find((candidate) => candidate.toLowerCase() === wanted);
  return machine === undefined || family === 6 ? undefined : host.network.addressOf(machine);
}

function normalize(hostname: string): string {
  return hostname.toLowerCase().replace(/\.$/, '');
}

function machineName(aliases: Program['aliases'], hostname: string): string {
  const name = normalize(hostname);
  return Object.entries(aliases).find(([key]) => key.toLowerCase() === name)?.[1] ?? name;
}

/**
 * Decides at random whether a successful DNS lookup fails temporarily instead. A machine's own names never fail,
 * because they need no name server.
 */
export function failsTemporarily({ host, faults }: Program, address: string): boolean {
  return !host.network.isLocal(address) && faults.failsLookup();
}

export const NO_REAL_SERVERS =
  'a simulation reaches no real database or service, so start a model of it on a machine, or replace its client with a fake';

/** Returns advice about the host names that programs have looked up, and that still belong to no machine. */
export function describeMissingServers(program: Program): string[] {
  const names = [...program.loop.unknownHosts].filter((name) => addressOf(program, name, 4) === undefined);
  if (names.length === 0) return [];
  const missing = names.map((name) => machineName(program.aliases, name)).join('" or "');
  return [`no machine is named "${missing}": ${NO_REAL_SERVERS}. The option hosts gives a machine further names`];
}

export function nameOf({ host }: Program, address: string): string | undefined {
  return isLoopback(canonical(address)) ? 'localhost' : host.network.machineAt(canonical(address));
}

export function networkInterfaces({ host }: Program): ReturnType<typeof os.networkInterfaces> {
  const { address } = host.network;
  const loopback = { mac: '00:00:00:00:00:00', internal: true };
  const mac = `02:42:${Buffer.from(address.split('.').map(Number)).toString('hex').replace(/..\B/g, '$&:')}`;
  const ipv6Mask = 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff';
  return {
    lo: [
      { address: '127.0.0.1', netmask: '255.0.0.0', family: 'IPv4', ...loopback, cidr: '127.0.0.1/8' },
      { address: '::1', netmask: ipv6Mask, family: 'IPv6', ...loopback, cidr: '::1/128', scopeid: 0 },
    ],
    eth0: [{ address, netmask: '255.255.0.0', family: 'IPv4', mac, internal: false, cidr: `${address}/16` }],
  };
}
