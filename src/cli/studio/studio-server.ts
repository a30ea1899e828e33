import { createServer, type IncomingMessage, type Server } from 'node:http';
import { errorMessage } from '../../kernel/realms.ts';
import { formatTrace, type Trace } from '../../kernel/traces/trace.ts';
import type { HostCheck } from '../../store/api/security/host-check.ts';
import { SOLUTION_PATH } from '../../studio/lab/solution.ts';
import { siteFile } from './site.ts';
import type { SolutionRoute, StudioResponse } from './solution-route.ts';
import type { UserModules } from './user-modules.ts';

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html',
  css: 'text/css',
  js: 'text/javascript',
  mjs: 'text/javascript',
  json: 'application/json',
};

/** Files served in addition to the studio's own. */
export interface StudioFiles {
  /** URL path of the trace or module that the page opens, or null for the catalogue. */
  readonly run: string | null;
  readonly modules: UserModules | null;
  readonly trace: Trace | null;
  /** The route that runs a lab solution. Present only if the command line names a solution. */
  readonly solution?: SolutionRoute;
}

export function studioServer(files: StudioFiles, checkHost: HostCheck): Server {
  return createServer(async (request, response) => {
    const { status, body, type } = await respond(request, files, checkHost).catch(
      (error): StudioResponse => ({ status: 500, body: `${errorMessage(error)}\n` }),
    );
    response.writeHead(status, {
      allow: 'GET, HEAD',
      'content-type': `${type ?? 'text/plain'}; charset=utf-8`,
      'x-content-type-options': 'nosniff',
      // Without this, another site could run the user's modules in a script element.
      'cross-origin-resource-policy': 'same-origin',
    });
    response.end(body);
  });
}

async function respond(
  request: IncomingMessage,
  { run, modules, trace, solution }: StudioFiles,
  checkHost: HostCheck,
): Promise<StudioResponse> {
  const { method, url = '', headers } = request;
  const refusal = checkHost(headers.host);
  if (refusal !== null) return { status: 403, body: refusal };
  if (method === 'POST' && url === `/${SOLUTION_PATH}` && solution !== undefined) return solution.respond(request);
  if (method !== 'GET' && method !== 'HEAD') return { status: 405, body: 'Method Not Allowed\n' };
  const path = pathOf(url);
  if (path === null) return { status: 400, body: 'malformed request target\n' };
  const body = path === run && trace !== null ? formatTrace(solution?.trace ?? trace) : await siteFile(path, modules);
  if (body === null)
    return { status: 404, body: 'not found: the studio serves only the protocol and what it imports\n' };
  return { status: 200, body, type: TYPES[/\.(html|css|m?js|json)$/.exec(path)?.[1] ?? ''] };
}

/** Returns the decoded path of a request target without its first slash, or null if the target is malformed. */
function pathOf(target: string): string | null {
  try {
    const { pathname } = new URL(target.startsWith('/') ? `http://studio${target}` : target);
    return decodeURIComponent(pathname.slice(1)) || 'index.html';
  } catch {
    return null;
  }
}
