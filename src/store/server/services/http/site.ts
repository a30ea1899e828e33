import { isLoopback } from '../../../../runtimes/host/net/endpoint.ts';
import { countRefusal } from '../../../../runtimes/host/net/refusals.ts';
import { describeEmptyMember } from '../../../api/calls/member-warnings.ts';
import { CONSOLE_ACTION, CONSOLE_BODY_BYTES_MAX, CONSOLE_PAGES, splitConsolePath } from '../../../api/console.ts';
import type { MemberStatus } from '../../../api/member-status.ts';
import { checkCrossSite } from '../../../api/security/host-check.ts';
import { UNAUTHENTICATED } from '../../../machine/auth/principal.ts';
import { type DataProblems, notChecked } from '../../../pages/problems.ts';
import type { Member } from '../../api.ts';
import type { HostCheck, HttpRequest, HttpResponse, Site } from '../../transport/http/site.ts';
import { checkClientCertificate, countAuthRefusal, httpPrincipal } from '../auth/authenticator.ts';
import type { CallCounts } from '../call-counts.ts';
import { probe } from './probes.ts';

/** What the services need from a member's monitor. `start.ts` supplies it, so that they do not import `monitoring/`. */
export interface Monitoring {
  readonly calls: CallCounts;
  /** Prefixes of the namespaces whose queues and crons the cluster page also checks. */
  readonly namespaces: readonly string[];
  /** Whether a fatal error has stopped the member. A program that embeds it keeps running. */
  readonly hasFailed: boolean;
  /**
   * Returns the metrics in Prometheus's text format.
   * @param showsNames  whether to label series with queue and cron names. Called after those have been read
   */
  renderMetrics(status: MemberStatus, showsNames: () => boolean): Promise<string>;
  /** Returns the first page, with links to the console's other pages if it is served. */
  renderPage(status: MemberStatus, console: MemberConsole | undefined, data: DataProblems): Promise<HttpResponse>;
}

/** The console's data pages. They are client code, so the code that assembles a member must supply them. */
export interface MemberConsole {
  /** Whether to serve requests from other machines that have neither a user nor a client certificate. */
  readonly allowsAnonymousRemote: boolean;
  readonly allowWrites: boolean;
  /** Whether `open()` runs the member without a cluster, so that the first page is an overview. */
  readonly isStandalone: boolean;
  /** Answers an authenticated request, with the permissions of `principal`. */
  respond(member: Member, principal: string, request: HttpRequest, calls?: CallCounts): Promise<HttpResponse>;
  /** Checks the queues and crons that `principal` may read. It never rejects, and waits only a few seconds. */
  findProblems(member: Member, principal: string, namespaces: readonly string[]): Promise<DataProblems>;
}

const CONSOLE_PATHS = new Set<string>([...CONSOLE_PAGES, CONSOLE_ACTION]);
const ANONYMOUS_REMOTE = {
  status: 403,
  body:
    'authentication is disabled, so the console shows data only on this machine: enable authentication, or allow ' +
    'everyone who can reach this port with --console read (COTERIE_CONSOLE=read, or the console option of open())\n',
};
const PROMETHEUS_TEXT = { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' };
const UNAUTHORIZED = {
  status: 401,
  body: 'authentication required: log in with a user name and password, or present a client certificate\n',
  headers: { 'www-authenticate': 'Basic realm="Coterie", charset="UTF-8"' },
};
/**
 * The response to a scrape after a fatal error. The scrape must fail, because the last metric values would look
 * healthy.
 */
const STOPPED = { status: 503, body: 'the store has stopped after a fatal error\n' };
const AUTH_NOT_LOADED = { status: 503, body: "this member is still receiving its data: open another member's page\n" };

/**
 * Serves the probes and `/metrics` without authentication, as etcd does. They contain no addresses or keys, and name
 * queues and crons only while authentication is disabled, and not to a client that lacks a certificate.
 */
export function publicSite(member: Member | null, monitor?: Monitoring): Site {
  return async ({ url, origin }) => {
    if (url.pathname !== '/metrics' || member === null || monitor === undefined) return probe(member, url);
    if (monitor.hasFailed) return STOPPED;
    await Promise.all([member.refresh(), member.estimateHistory()]);
    const showsNames = (): boolean => member.isAuthLoaded && !member.auth.state.isEnabled && !origin.lacksCertificate;
    return { status: 200, body: await monitor.renderMetrics(member.status(), showsNames), headers: PROMETHEUS_TEXT };
  };
}

/**
 * Serves the public pages, the cluster's status page at `/`, and the console. The last two require a user once
 * authentication is enabled, and until then a certificate if the client uses TLS.
 */
export function clientSite(member: Member, checkHost: HostCheck, monitor?: Monitoring, console?: MemberConsole): Site {
  const publicPages = publicSite(member, monitor);
  const asUser = async (
    request: HttpRequest,
    refusal: string | null,
    serve: (principal: string) => Promise<HttpResponse>,
  ): Promise<HttpResponse> => {
    if (refusal !== null) return { status: 403, body: refusal };
    if (!member.isAuthLoaded) return explainNotLoaded(member);
    const authError = checkClientCertificate(member, request.origin);
    if (authError !== null) return { status: 403, body: `${countAuthRefusal('http', authError).message}\n` };
    const principal = await httpPrincipal(member, request, monitor?.calls);
    if (principal !== null) return serve(principal);
    countRefusal('http', 'unauthenticated');
    // Send no auth challenge for a background update, which the browser would block behind a password dialog. The page
    // prompts the user instead.
    return request.header('x-requested-with') === 'XMLHttpRequest' ? { ...UNAUTHORIZED, headers: {} } : UNAUTHORIZED;
  };
  // Same-origin GET requests have no `Origin` header, so always check the host as for a browser request.
  const checkBrowser = (request: HttpRequest): string | null =>
    checkHost(request.host, true) ?? checkCrossSite(request);
  const isExposed = (principal: string, { origin }: HttpRequest): boolean =>
    principal === UNAUTHENTICATED && !isLoopback(origin.address) && !console?.allowsAnonymousRemote;
  /**
   * Finds the queue and cron problems for the cluster page. That page is more widely accessible than the console, so
   * the console's access checks are applied here.
   */
  const findProblems = async (principal: string, request: HttpRequest): Promise<DataProblems> => {
    if (console === undefined) return notChecked('the console is off');
    if (checkBrowser(request) !== null)
      return notChecked('the console shows no data under this host name, or to other sites');
    if (isExposed(principal, request))
      return notChecked("without authentication, the console shows data only on the member's machine");
    return console.findProblems(member, principal, monitor?.namespaces ?? []);
  };
  const site: Site = async (request) => {
    const { url, host } = request;
    if (console !== undefined && isConsolePath(url.pathname)) {
      return asUser(request, checkBrowser(request), async (principal) =>
        isExposed(principal, request) ? ANONYMOUS_REMOTE : console.respond(member, principal, request, monitor?.calls),
      );
    }
    if (url.pathname !== '/' || monitor === undefined) return publicPages(request);
    return asUser(request, checkHost(host), async (principal) => {
      const [data] = await Promise.all([findProblems(principal, request), member.refresh(), member.estimateHistory()]);
      return monitor.renderPage(member.status(), console, data);
    });
  };
  return console === undefined
    ? site
    : Object.assign(site, { post: { accepts: isActionPath, bodyBytesMax: CONSOLE_BODY_BYTES_MAX } });
}

function explainNotLoaded(member: Member): HttpResponse {
  const { name, awaitedMembers } = member.status();
  if (awaitedMembers === undefined) return AUTH_NOT_LOADED;
  return { status: 503, body: `${describeEmptyMember(name, awaitedMembers)}\n` };
}

function isConsolePath(path: string): boolean {
  const { segment, page } = splitConsolePath(path.slice(1));
  return segment !== null || CONSOLE_PATHS.has(page);
}

function isActionPath(path: string): boolean {
  return splitConsolePath(path.slice(1)).page === CONSOLE_ACTION;
}
