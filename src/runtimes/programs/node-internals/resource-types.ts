/** Classifies async resources by the `type` that `node:async_hooks` reports, which any release of Node may change. */

/** Async resources that wait only for the next turn of the event loop, for console output or for a simulated socket. */
const HARMLESS: ReadonlySet<string> = new Set([
  ...['BLOBREADER', 'Immediate', 'Microtask', 'PROMISE', 'TickObject', 'Timeout'],
  ...['PIPEWRAP', 'SIGNALWRAP', 'TTYWRAP', 'WRITEWRAP'],
  ...['HTTPCLIENTREQUEST', 'HTTPINCOMINGMESSAGE', 'JSSTREAM', 'SHUTDOWNWRAP', 'TLSWRAP'],
  ...['HTTP2PING', 'HTTP2SESSION', 'HTTP2SETTINGS', 'HTTP2STREAM'],
]);

/** Async resources that `thread-pool.ts` always controls, except in a call of `doReally`. */
const THREAD_POOL = /^(?:DIRHANDLE|FILEHANDLE|FILEHANDLECLOSEREQ|FSREQPROMISE|ZLIB|[A-Z0-9]+REQUEST)$/;

/** Uses of OpenSSL's own generator, which cannot be seeded, by the type of their async resource. */
const UNSEEDED: ReadonlyMap<string, readonly [name: string, advice: string]> = new Map([
  ['KEYPAIRGENREQUEST', ['generating a key pair', 'use a fixed key']],
  ['RANDOMPRIMEREQUEST', ['generating a prime', 'use a fixed prime']],
  [
    'RANDOMBYTESREQUEST',
    ['a random function of node:crypto that was captured before the simulation began', 'start the machine from a file'],
  ],
]);

export const isHarmless = (type: string): boolean => HARMLESS.has(type);
export const isThreadPoolWork = (type: string): boolean => THREAD_POOL.test(type);
export const unseededUseOf = (type: string): readonly [name: string, advice: string] | undefined => UNSEEDED.get(type);
