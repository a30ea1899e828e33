/** Replaces the native functions of name lookup, so Node's own code checks the arguments and builds results and errors. */
import dns from 'node:dns';
import os from 'node:os';
import { addressOf, failsTemporarily, nameOf, networkInterfaces } from '../../network/names.ts';
import { currentProgram, type Program } from '../../program.ts';
import type { Replacements } from '../../replacements.ts';
import { nodeBinding } from '../binding.ts';
import { errno } from './errno.ts';
import { completeLater } from './handle.ts';

const TTL_SECONDS = 60;

interface Request {
  readonly hostname: string;
  readonly family: number;
  readonly port: number;
  resolve(result: unknown): void;
  oncomplete(error: number | string | null, ...results: unknown[]): void;
}

const cares =
  nodeBinding<Record<'ChannelWrap' | 'GetAddrInfoReqWrap' | 'GetNameInfoReqWrap', { prototype: object }>>('cares_wrap');

function getAddressInfo(program: Program, request: Request): void {
  const address = addressOf(program, request.hostname, request.family);
  if (address === undefined) program.loop.unknownHosts.add(request.hostname);
  if (address === undefined) completeLater(program, () => request.oncomplete(errno('EAI_NONAME')));
  else if (failsTemporarily(program, address)) completeLater(program, () => request.oncomplete(errno('EAI_AGAIN')));
  else completeLater(program, () => request.oncomplete(0, [address]));
}

function getNameInfo(program: Program, request: Request): void {
  const name = nameOf(program, request.hostname);
  if (name === undefined) completeLater(program, () => request.oncomplete(errno('EAI_NONAME')));
  else completeLater(program, () => request.oncomplete(0, name, String(request.port)));
}

/** Returns the arguments for the completion of a `Resolver`'s query. Machines have only A records. */
function answer(program: Program, query: string, name: string): Parameters<Request['oncomplete']> {
  if (query === 'getHostByAddr') {
    const found = nameOf(program, name);
    return found === undefined ? ['ENOTFOUND'] : [0, [found]];
  }
  const address = addressOf(program, name, 4);
  if (address === undefined) program.loop.unknownHosts.add(name);
  if (address === undefined) return ['ENOTFOUND'];
  if (failsTemporarily(program, address)) return ['ESERVFAIL'];
  if (query === 'queryA') return [0, [address], [TTL_SECONDS]];
  return query === 'queryAny' ? [0, [{ address, ttl: TTL_SECONDS, type: 'A' }]] : ['ENODATA'];
}

/**
 * `node:dns/promises` keeps its own references to the native functions. Its last step before it calls one is to store
 * `reject` in the request, inside a promise's executor. So a setter resolves that promise with the simulated answer, and
 * then throws to skip the native call. A resolved promise ignores the exception.
 */
function interceptPromises(replacements: Replacements, prototype: object, simulate: typeof getAddressInfo): void {
  replacements.define(prototype, 'reject', {
    set(this: Request, realReject: unknown) {
      const store = (value: unknown) => Object.defineProperty(this, 'reject', { value, writable: true });
      const program = currentProgram();
      if (program === undefined) return void store(realReject);
      const resolveOriginal = this.resolve;
      resolveOriginal(
        new Promise((resolve, reject) => {
          this.resolve = resolve;
          store(reject);
          simulate(program, this);
        }),
      );
      throw new Error('the simulation answers this lookup');
    },
  });
}

export function replaceNames(replacements: Replacements): void {
  const lookups = [
    ['getaddrinfo', cares.GetAddrInfoReqWrap, getAddressInfo],
    ['getnameinfo', cares.GetNameInfoReqWrap, getNameInfo],
  ] as const;
  for (const [name, { prototype }, simulate] of lookups) {
    interceptPromises(replacements, prototype, simulate);
    replacements.method(cares, name, ({ program, args }) => {
      simulate(program, args[0] as Request);
      return 0;
    });
  }

  const channel = cares.ChannelWrap.prototype;
  for (const query of Object.getOwnPropertyNames(channel)) {
    if (!query.startsWith('query') && query !== 'getHostByAddr') continue;
    replacements.method(channel, query, ({ program, args }) => {
      const [request, name] = args as [Request, string];
      completeLater(program, () => request.oncomplete(...answer(program, query, name)));
      return 0;
    });
  }

  // Ignore these settings: they would outlive the program, and cannot affect a simulated lookup.
  for (const module of [dns, dns.promises]) {
    replacements.method(module, 'setServers', () => undefined);
    replacements.method(module, 'setDefaultResultOrder', () => undefined);
  }
  replacements.method(os, 'networkInterfaces', ({ program }) => networkInterfaces(program));
}
