/** Gives each program its own copy of what `node:http` shares in a process: the global agent, parsers and the date. */
import http from 'node:http';
import https from 'node:https';
import { createRequire } from 'node:module';
import { currentProgram, outsidePrograms, type Program, perProgram } from '../../program.ts';
import type { Replacements } from '../../replacements.ts';
import { symbolOf } from '../binding.ts';
import { ConnectionList } from './http-connections.ts';

type Callback = (...args: unknown[]) => unknown;

/** Node's native `HTTPParser`. It calls the functions at its numeric keys. */
interface Parser {
  [callback: number]: Callback | null;
  initialize(...args: unknown[]): void;
  remove(): void;
  free(): void;
  close(): void;
}

/** Position of a server's list of connections among the arguments of `initialize`. */
const CONNECTIONS_ARGUMENT = 4;

const require = createRequire(import.meta.url);
const httpAgents: { globalAgent: http.Agent } = require('node:_http_agent');
const common: {
  readonly parsers: { readonly list: Parser[]; ctor(): Parser };
  readonly HTTPParser: Record<'kOnMessageBegin' | 'kOnHeadersComplete' | 'kOnMessageComplete', number>;
} = require('node:_http_common');
const kOutHeaders = symbolOf(new http.OutgoingMessage(), 'kOutHeaders');
const realSetImmediate = setImmediate;

/** Creates a parser that reports the progress of requests to a `ConnectionList`. */
function createParser(program: Program): Parser {
  const { kOnMessageBegin, kOnHeadersComplete, kOnMessageComplete } = common.HTTPParser;
  const parser = common.parsers.ctor();
  const { initialize, remove, free, [kOnHeadersComplete]: onHeaders, [kOnMessageComplete]: onComplete } = parser;
  let list: ConnectionList | null = null;
  parser.initialize = (...args) => {
    const native = args[CONNECTIONS_ARGUMENT];
    list = typeof native === 'object' && native !== null ? ConnectionList.replacing(native, program) : null;
    initialize.apply(parser, args.slice(0, CONNECTIONS_ARGUMENT));
    if (list === null) return;
    list.onRequestStart(parser);
    parser[kOnMessageBegin] = () => list?.onRequestStart(parser);
  };
  parser[kOnHeadersComplete] = (...args) => {
    list?.onHeaders(parser);
    return onHeaders?.apply(parser, args);
  };
  parser[kOnMessageComplete] = (...args) => {
    list?.onRequestEnd(parser);
    return onComplete?.apply(parser, args);
  };
  parser.remove = () => {
    list?.remove(parser);
    list = null;
    remove.call(parser);
  };
  parser.free = () => {
    // If code outside the program has ended the connection, Node has just put the parser into its own pool.
    if (common.parsers.list.at(-1) === parser) common.parsers.list.pop();
    free.call(parser);
  };
  return parser;
}

/**
 * A program's pool of HTTP parsers, closed when it ends. A native parser is never garbage collected, and retains its
 * last async context.
 */
const parsersOf = perProgram((program) => {
  const pool = { all: new Set<Parser>(), free: [] as Parser[] };
  const closeAll = (): void => {
    for (const parser of pool.all) {
      parser.remove();
      parser.close();
    }
  };
  // Close the parsers later, because the program may end inside a parser's callback.
  program.onEnd(() => outsidePrograms(() => realSetImmediate(closeAll)));
  return pool;
});

function replaceParsers(replacements: Replacements): void {
  replacements.method(common.parsers, 'alloc', ({ program }) => {
    const pool = parsersOf(program);
    const parser = pool.free.pop() ?? createParser(program);
    pool.all.add(parser);
    return parser;
  });
  replacements.method(common.parsers, 'free', ({ program, args }) => {
    const pool = parsersOf(program);
    const parser = args[0] as Parser;
    if (pool.all.has(parser)) pool.free.push(parser);
    return true;
  });
}

function replaceGlobalAgent(replacements: Replacements, agents: typeof httpAgents, Agent: typeof http.Agent): void {
  const agentOf = perProgram(() => ({ agent: new Agent({ keepAlive: true, scheduling: 'lifo', timeout: 5000 }) }));
  const real = { agent: agents.globalAgent };
  const holder = (program: Program | undefined) => (program === undefined ? real : agentOf(program));
  replacements.onRestore(() => {
    agents.globalAgent = real.agent;
  });
  replacements.define(agents, 'globalAgent', {
    enumerable: true,
    get: () => holder(currentProgram()).agent,
    set: (agent: http.Agent) => {
      holder(currentProgram()).agent = agent;
    },
  });
  replacements.method(http.Agent.prototype, 'addRequest', ({ program, self, args, real: addRequest }) => {
    // Redirect to the program's agent, because `import { globalAgent }` yields the real one.
    const { agent } = agentOf(program);
    if (self !== real.agent || self === agent) return addRequest();
    Reflect.set(args[0] as object, 'agent', agent);
    return Reflect.apply(Reflect.get(agent, 'addRequest'), agent, args);
  });
}

/** Returns a copy of the headers that a program gave to `writeHead`, with a `Date` header unless they have one. */
export function withDate(headers: object, date: string, key = 'Date'): object {
  const isDate = (name: unknown): boolean => String(name).toLowerCase() === 'date';
  if (!Array.isArray(headers)) return Object.keys(headers).some(isDate) ? headers : { ...headers, [key]: date };
  if (Array.isArray(headers[0])) return headers.some(([name]) => isDate(name)) ? headers : [...headers, [key, date]];
  return headers.some((name, index) => index % 2 === 0 && isDate(name)) ? headers : [...headers, key, date];
}

/** Sets the `Date` header from virtual time. Node would take it from the real clock, and cache it with a real timer. */
function replaceDateHeader(replacements: Replacements): void {
  replacements.method(http.OutgoingMessage.prototype, '_storeHeader', ({ program, self, args, real }) => {
    if (!self.sendDate) return real();
    const [firstLine, headers] = args as [string, { date?: unknown } | null | undefined];
    const date = new Date(program.host.dateMs()).toUTCString();
    if (!headers || headers !== Reflect.get(self, kOutHeaders)) return real([firstLine, withDate(headers || {}, date)]);
    if (headers.date !== undefined) return real();
    headers.date = ['Date', date];
    try {
      return real();
    } finally {
      delete headers.date;
    }
  });
}

export function replaceHttp(replacements: Replacements): void {
  replaceParsers(replacements);
  replaceGlobalAgent(replacements, httpAgents, http.Agent);
  replaceGlobalAgent(replacements, https, https.Agent);
  replaceDateHeader(replacements);
}
