/** The console's router: turns a request that has passed its server's checks into a response. */

import { blameNestedValue } from '../../kernel/data/nesting.ts';
import { type Content, html } from '../../kernel/html/template.ts';
import { errorMessage, isError } from '../../kernel/realms.ts';
import { CONSOLE_ACTION, CONSOLE_PAGES, type ConsolePage, type ConsoleSection } from '../api/console.ts';
import { ALLOW_WRITES } from '../pages/elements.ts';
import { type ActionName, parseAction } from './actions.ts';
import { isInNamespace, type PageContext, type Viewer } from './context.ts';
import { MESSAGE_LENGTH_MAX, statusOf } from './error-status.ts';
import type { Form } from './form.ts';
import { type ConsoleResponse, type Frame, renderView, SECURITY_HEADERS, type View } from './frame.ts';
import { link } from './html.ts';
import { OUTSIDE_URL, parsePath, viewerInside } from './namespace-paths.ts';
import { noticeIn } from './notices.ts';
import { clusterPage } from './pages/cluster.ts';
import { collectionPage } from './pages/collection.ts';
import { collectionsHeader, collectionsPage } from './pages/collections.ts';
import { cronsHeader, cronsPage } from './pages/crons.ts';
import { deletePage } from './pages/delete.ts';
import { editPage } from './pages/edit.ts';
import { groupHeader, groupPage } from './pages/group.ts';
import { jobHeader, jobPage } from './pages/job.ts';
import { downloadValue, keyHeader, keyPage } from './pages/key.ts';
import { keysHeader, keysPage } from './pages/keys.ts';
import { leasePage, leasesHeader, leasesPage, revokePage } from './pages/leases.ts';
import { locksHeader, locksPage } from './pages/locks.ts';
import { namespacesHeader, namespacesPage } from './pages/namespaces.ts';
import { queueHeader, queuePage, queuesHeader, queuesPage } from './pages/queues.ts';
import { runAction, sectionOf } from './run-action.ts';
import { inline } from './text.ts';

interface Route {
  readonly section: ConsoleSection;
  /** Renders the page, or resolves with a URL to redirect to. */
  readonly render: (context: PageContext) => Promise<View | ConsoleResponse | string>;
  /**
   * The heading and search form to show above an error, so that the viewer can try another query. Default: the
   * section's name.
   */
  readonly header?: (context: PageContext) => Content;
  /** The name of the forbidden activity for a `permissionDenied` error, such as "reading the cluster's status". */
  readonly denied: string;
}

const ROUTES: Readonly<Record<ConsolePage | '', Route>> = {
  '': { section: 'Cluster', render: clusterPage, denied: "reading the cluster's status" },
  keys: {
    section: 'Keys',
    render: keysPage,
    header: keysHeader,
    denied: 'reading all of these keys. Enter a prefix that you may read',
  },
  key: { section: 'Keys', render: keyPage, header: keyHeader, denied: 'reading this key' },
  value: { section: 'Keys', render: downloadValue, header: keyHeader, denied: 'reading this key' },
  edit: { section: 'Keys', render: editPage, denied: 'reading this key' },
  delete: { section: 'Keys', render: deletePage, denied: 'reading this key' },
  collections: {
    section: 'Collections',
    render: collectionsPage,
    header: collectionsHeader,
    denied: 'listing the indexed collections. Enter a prefix that you may read',
  },
  collection: {
    section: 'Collections',
    render: collectionPage,
    header: collectionsHeader,
    denied: 'reading these entries, or this index',
  },
  queues: { section: 'Queues', render: queuesPage, header: queuesHeader, denied: 'listing these queues' },
  group: { section: 'Queues', render: groupPage, header: groupHeader, denied: 'reading this queue' },
  queue: { section: 'Queues', render: queuePage, header: queueHeader, denied: 'reading this queue' },
  job: { section: 'Queues', render: jobPage, header: jobHeader, denied: 'reading this queue' },
  crons: { section: 'Crons', render: cronsPage, header: cronsHeader, denied: 'listing these crons' },
  locks: {
    section: 'Locks',
    render: locksPage,
    header: locksHeader,
    denied: 'reading these locks. Enter the name of a lock that you may read',
  },
  leases: {
    section: 'Leases',
    render: leasesPage,
    header: leasesHeader,
    denied: 'listing leases, because some have keys that you may not read',
  },
  lease: { section: 'Leases', render: leasePage, header: leasesHeader, denied: 'reading all keys of this lease' },
  revoke: { section: 'Leases', render: revokePage, denied: 'reading all keys of this lease' },
  namespaces: { section: 'Namespaces', render: namespacesPage, header: namespacesHeader, denied: 'this page' },
};

/**
 * Responds to a console request.
 * @param path  relative to the console's mount path, without a leading slash
 */
export async function respond(
  viewer: Viewer,
  method: string,
  path: string,
  query: URLSearchParams,
  readForm: () => Promise<Form> = async () => ({ type: undefined, body: '' }),
): Promise<ConsoleResponse> {
  let target: ReturnType<typeof parsePath>;
  try {
    target = parsePath(path);
  } catch (error) {
    return plain(400, `${errorMessage(error)}\n`);
  }
  const { page: name, entered } = target;
  const context = { ...(entered === null ? viewer : viewerInside(viewer, entered)), query, entered };
  if (name === CONSOLE_ACTION) return method === 'POST' ? act(context, readForm) : notAllowed('POST');
  const page = name === '' ? name : CONSOLE_PAGES.find((each) => each === name);
  if (page === undefined) return plain(404, '404 page not found\n');
  if (method !== 'GET' && method !== 'HEAD') return notAllowed('GET, HEAD');
  const route = ROUTES[page];
  const result = await route.render(context).catch((error: unknown) => errorView(context, route, error));
  if (typeof result === 'string') return plain(303, '', { location: result });
  return 'body' in result ? result : renderView(result, frameOf(context, route.section, noticeIn(query)));
}

async function act(context: PageContext, readForm: () => Promise<Form>): Promise<ConsoleResponse> {
  let action: ActionName;
  try {
    action = parseAction(context.query);
  } catch (error) {
    return plain(400, `${errorMessage(error)}\n`);
  }
  const next = await runAction(context, action, readForm);
  if (typeof next === 'string') return plain(303, '', { location: next });
  return renderView({ ...next, isLive: false }, frameOf(context, sectionOf(action), false));
}

function errorView(context: PageContext, { section, header, denied }: Route, thrown: unknown): View {
  const error = blameNestedValue(thrown);
  const code = isError(error) && 'code' in error ? String(error.code) : '';
  const message =
    code === 'permissionDenied'
      ? `Your roles do not allow ${denied}.`
      : errorMessage(error).slice(0, MESSAGE_LENGTH_MAX);
  return {
    title: section,
    status: statusOf(error),
    header: header?.(context) ?? html`<h1>${section}</h1>`,
    main: html`<p class="empty" role="alert">${code === 'unavailable' && html`<b class="wrong">The store is unavailable.</b> ${!isInNamespace(context) && link('./', context.isStandalone ? 'Show the overview' : 'Show the cluster')}<br>`}${message}</p>`,
  };
}

function frameOf(context: PageContext, section: ConsoleSection, notice: Content): Frame {
  const { store, user, allowWrites, entered } = context;
  return {
    section,
    notice,
    hasOverview: isInNamespace(context) || context.isStandalone === true,
    mode: [
      user !== null && html`User ${inline(user)} · `,
      allowWrites ? 'Writes enabled' : `Read-only. ${ALLOW_WRITES}`,
    ],
    namespace: isInNamespace(context) ? { prefix: store.prefix, leaveUrl: entered && OUTSIDE_URL } : null,
  };
}

function notAllowed(allow: string): ConsoleResponse {
  return plain(405, 'Method Not Allowed\n', { allow });
}

export function plain(status: number, body: string, headers: ConsoleResponse['headers'] = {}): ConsoleResponse {
  return { status, body, headers: { ...SECURITY_HEADERS, 'content-type': 'text/plain; charset=utf-8', ...headers } };
}
