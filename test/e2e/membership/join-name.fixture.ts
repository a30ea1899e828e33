/** Runs the CLI with a resolver in which `seed.test` no longer exists. No name server is queried for that name. */
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';

const notFound = () => Object.assign(new Error('getaddrinfo ENOTFOUND seed.test'), { code: 'ENOTFOUND' });
const [lookup, lookupAsync] = [dns.lookup, dns.promises.lookup];
dns.lookup = (host, ...rest) => (host === 'seed.test' ? setImmediate(rest.at(-1), notFound()) : lookup(host, ...rest));
dns.promises.lookup = (host, options) =>
  host === 'seed.test' ? Promise.reject(notFound()) : lookupAsync(host, options);
dns.promises.resolveTxt = () => Promise.reject(notFound());
syncBuiltinESMExports();
await import('../../../src/cli/main.ts');
