/** The web console's paths and navigation, which the console shares with the member that serves it. */

/** Whether a console shows the store's data, and whether it may change it. */
export type ConsoleMode = 'off' | 'read' | 'write';
export const CONSOLE_MODES: readonly ConsoleMode[] = ['off', 'read', 'write'];

/** The path of the page that lists namespaces, which is also the first segment of all paths inside a namespace. */
export const CONSOLE_NAMESPACES = 'namespaces';

/** The paths of the console besides `/`. They are all on one level, so relative links work under any mount path. */
export const CONSOLE_PAGES = [
  'keys',
  'key',
  'value',
  'edit',
  'delete',
  'collections',
  'collection',
  'queues',
  'queue',
  'group',
  'job',
  'crons',
  'locks',
  'leases',
  'lease',
  'revoke',
  'namespaces',
] as const;
export type ConsolePage = (typeof CONSOLE_PAGES)[number];
/** The path for all writes, which accepts only POST. */
export const CONSOLE_ACTION = 'action';
/** Maximum size of a submitted form, in bytes. */
export const CONSOLE_BODY_BYTES_MAX: number = 1 << 20;

const IN_NAMESPACE = new RegExp(`^${CONSOLE_NAMESPACES}/([^/]+)/([^/]*)$`);

/** Splits a path without its leading slash. `segment` encodes the prefix in `namespaces/SEGMENT/PAGE`, and is otherwise null. */
export function splitConsolePath(path: string): { readonly segment: string | null; readonly page: string } {
  const [, segment = null, page = path] = IN_NAMESPACE.exec(path) ?? [];
  return { segment, page };
}

const SECTIONS = {
  Cluster: './',
  Keys: 'keys',
  Collections: 'collections',
  Queues: 'queues',
  Crons: 'crons',
  Locks: 'locks',
  Leases: 'leases',
  Namespaces: 'namespaces',
};
export type ConsoleSection = keyof typeof SECTIONS;

export const NAVIGATION_STYLE = `
nav { display: flex; flex-wrap: wrap; gap: 0 min(2.6vw, 24px); font-size: min(3.7vw, 15px); margin-bottom: 20px; border-bottom: 1px solid var(--line); }
nav a { padding: 6px 0; margin-bottom: -1px; border-bottom: 2px solid transparent; color: var(--quiet); text-decoration: none; }
nav a:hover, nav [aria-current] { color: var(--ink); }
nav [aria-current] { border-color: var(--blue); }
`;

/**
 * Renders the navigation bar.
 * @param hasOverview  whether the home page is an overview (of a namespace, or of a store without a cluster) instead of
 * the cluster page
 */
export function renderNavigation(current: ConsoleSection, hasOverview = false): string {
  const label = (name: string): string => (name === 'Cluster' && hasOverview ? 'Overview' : name);
  const links = Object.entries(SECTIONS).map(
    ([name, path]) => `<a href="${path}"${name === current ? ' aria-current="page"' : ''}>${label(name)}</a>`,
  );
  return `<nav aria-label="Console">${links.join(' ')}</nav>`;
}
