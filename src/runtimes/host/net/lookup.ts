/**
 * Name lookups for connections that are dialled again and again. Node runs only two lookups at a time and cannot cancel
 * one, so redials during a slow lookup would queue up ahead of the application's own.
 */
import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

/** The lookups in flight in this process, by name. */
const running = new Map<string, Promise<LookupAddress[]>>();

/** Resolves a name as `net.connect` does, or joins the lookup of it that is in flight. It caches nothing. */
export function lookUp(name: string): Promise<LookupAddress[]> {
  const lookup = running.get(name) ?? startLookup(name).finally(() => running.delete(name));
  running.set(name, lookup);
  return lookup;
}

function startLookup(name: string): Promise<LookupAddress[]> {
  // Omit ADDRCONFIG for localhost. It ignores the loopback interface, so it would hide 127.0.0.1 on an IPv6-only
  // network, and ::1 on an IPv4-only one.
  const hints = process.platform === 'win32' || name === 'localhost' ? 0 : dns.ADDRCONFIG;
  return new Promise((resolve, reject) => {
    // Applications replace `dns.lookup`, and a replacement may ignore `all`.
    dns.lookup(name, { all: true, hints }, (error, found: LookupAddress[] | string, family = 4) => {
      if (error) reject(error);
      else resolve(typeof found === 'string' ? [{ address: found, family }] : found);
    });
  });
}

/** Returns a function for the `lookup` option of `net.connect`. */
export function toLookupOption(find: (name: string) => Promise<LookupAddress[]>): LookupFunction {
  return (name, options, callback) => {
    find(name).then(
      (addresses) => {
        const [first] = addresses;
        if (options.all || first === undefined) callback(null, addresses);
        else callback(null, first.address, first.family);
      },
      (error) => callback(error, []),
    );
  };
}
