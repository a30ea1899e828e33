/** The web console as a request handler for an application's own HTTP server. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { OptionTypes } from '../../kernel/options.ts';
import { describe } from '../../kernel/text/describe-value.ts';
import type { Permission } from '../api/auth_pb.ts';
import { splitConsolePath } from '../api/console.ts';
import { allowedHostsProblem } from '../api/security/allowed-hosts.ts';
import { checkCrossSite, hostCheck } from '../api/security/host-check.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { checkOptions } from '../client/kv/options/check-options.ts';
import { requireStore } from '../facade/require-store.ts';
import type { Namespace } from '../facade/store.ts';
import type { ConsoleStore } from './context.ts';
import { readForm } from './form.ts';
import type { ConsoleResponse } from './frame.ts';
import { permittedInside, permittedKeys } from './permissions.ts';
import { plain, respond } from './respond.ts';

export interface ConsoleOptions {
  /**
   * Decides whether a request may use the console, and with it see everything that the store's user may read. Only
   * `true` admits the request. Check a login: behind a proxy, every request seems to come from the same machine.
   */
  authorize(request: IncomingMessage): boolean | PromiseLike<boolean>;
  /**
   * The path at which the console is mounted, such as `/admin/store`. Express and Connect need none, because they
   * remove it from the request's URL. Default: `/`.
   */
  readonly path?: string | undefined;
  /** Allows changing jobs, queues and crons, editing and deleting keys, and revoking leases. Default: false. */
  readonly allowWrites?: boolean | undefined;
  /**
   * The host names under which browsers reach the console, besides `localhost` and loopback addresses, or `['*']` for
   * any. Other names are refused, which prevents DNS rebinding. Default: none.
   */
  readonly allowedHosts?: readonly string[] | undefined;
}

/** Answers a request, and never rejects. A request outside `path` goes to `next` if it is given, and otherwise gets a 404. */
export type ConsoleHandler = (request: IncomingMessage, response: ServerResponse, next?: () => void) => Promise<void>;

const CONSOLE_OPTIONS: OptionTypes<ConsoleOptions> = {
  authorize: 'function',
  path: 'string',
  allowWrites: 'boolean',
  allowedHosts: 'custom',
};
const PERMISSIONS_MS_MAX = 2_000;
const COMMON_HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };

/**
 * Returns a request handler that serves the web console of `store`, for `node:http`, Express, Fastify or Hono.
 * The console of a namespace shows and changes only that namespace.
 *
 * The handler holds no resources, so there is nothing to close.
 *
 * @example
 * ```ts
 * import { createServer, type IncomingMessage } from 'node:http';
 * import { createConsole } from 'coterie/console';
 *
 * const adminSessions = new Set<string | undefined>(); // your login adds to this
 * const authorize = (request: IncomingMessage) => adminSessions.has(request.headers.cookie);
 * const server = createServer(createConsole(store, { path: '/admin', authorize })).listen(0, '127.0.0.1');
 * server.close();
 * ```
 */
export function createConsole(store: Namespace, options: ConsoleOptions): ConsoleHandler {
  requireStore(store);
  const consoleStore = store as ConsoleStore;
  checkOptions('createConsole()', options, CONSOLE_OPTIONS);
  if (options?.authorize === undefined)
    throw new InvalidArgumentError(
      'createConsole() needs the option "authorize": a function that takes the request, and returns true if its user may see the store',
    );
  const { authorize, path = '/', allowWrites = false, allowedHosts = [] } = options;
  if (!/^\/(?!\/)[^?#]*$/.test(path))
    throw new InvalidArgumentError(`path must be a path such as "/admin": got ${describe(path)}`);
  const hostsProblem = allowedHostsProblem(allowedHosts);
  if (hostsProblem !== null) throw new InvalidArgumentError(`allowedHosts ${hostsProblem}`);
  const checkHost = hostCheck(allowedHosts, 'the option allowedHosts of createConsole()');
  const mountPath = parseTarget(path).pathname.replace(/\/+$/, '');

  const answer = async (request: IncomingMessage): Promise<ConsoleResponse | null> => {
    const { method = 'GET', headers, socket, url = '/' } = request;
    const whole = parseTarget('originalUrl' in request ? String(request.originalUrl) : url);
    const isUnderMount = ({ pathname }: URL): boolean => `${pathname}/`.startsWith(`${mountPath}/`);
    const target = [parseTarget(url), whole].find(isUnderMount);
    if (target === undefined) return null;
    const header = (name: string): string | undefined => headers[name]?.toString();
    const host = header(':authority') ?? headers.host;
    const refusal = checkHost(host) ?? checkCrossSite({ method, host, header, isSecure: 'encrypted' in socket });
    if (refusal !== null) return plain(403, refusal);
    const denial = await checkAuthorization(authorize, request);
    if (denial !== null) return denial;
    const page = target.pathname.slice(mountPath.length + 1);
    // The links are relative, so the first page needs its trailing slash.
    if (page === '' && !whole.pathname.endsWith('/'))
      return plain(302, '', { location: `./${whole.pathname.split('/').at(-1)}/` });
    if (splitConsolePath(page).page.includes('/') && mountPath === '')
      return plain(404, 'page not found: if the console is mounted below a path, pass it as the option "path"\n');
    const permitted = permittedKeys(await readPermissions(consoleStore.root));
    const { isStandalone, prefix } = consoleStore;
    const viewer = {
      store: consoleStore,
      user: null,
      ...permittedInside(permitted, prefix),
      allowWrites,
      isStandalone,
    };
    return respond(viewer, method, page, target.searchParams, () => readForm(request));
  };

  return async (request, response, next) => {
    const answered = await answer(request);
    if (answered === null && typeof next === 'function') return next();
    const { status, headers, body } = answered ?? plain(404, '404 page not found\n');
    if (response.headersSent) return; // the application's own timeout has already sent a response
    response.writeHead(status, { ...COMMON_HEADERS, ...headers, 'content-length': Buffer.byteLength(body) });
    response.end(body);
  };
}

/**
 * Returns null if the request is authorized, and otherwise an error response. The response omits any error that
 * `authorize` throws, which may contain a secret.
 */
async function checkAuthorization(
  authorize: ConsoleOptions['authorize'],
  request: IncomingMessage,
): Promise<ConsoleResponse | null> {
  try {
    if ((await authorize(request)) === true) return null;
    return plain(403, 'you may not use this console: its "authorize" function did not return true\n');
  } catch {
    return plain(500, 'the "authorize" function of this console has thrown an error: catch and log it there\n');
  }
}

/**
 * Reads the user's permissions, or returns null after a timeout. Every action is then offered, and the store rejects
 * those that are not permitted.
 */
async function readPermissions(store: ConsoleStore): Promise<readonly Permission[] | null> {
  const timeout = new AbortController();
  const cancel = store.clock.after(PERMISSIONS_MS_MAX, () => timeout.abort());
  return store
    .queryPermissions(timeout.signal)
    .catch(() => null)
    .finally(cancel);
}

function parseTarget(target: string): URL {
  const path = target.startsWith('/') ? target : `/${target}`;
  return new URL(`http://console${path}`);
}
