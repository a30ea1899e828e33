import type { Spec, World } from '../../kernel/spec.ts';
import { Browser, Server } from './http.ts';

export const PAGES: Readonly<Record<string, string>> = {
  '/': 'Welcome',
  '/news': 'It rains.\nIt rained yesterday.\nIt will rain tomorrow.\nFor ever.\nAnd then\nthe sun comes out.',
};

const pageAt = (path: string): string | undefined => (Object.hasOwn(PAGES, path) ? PAGES[path] : undefined);

function allSeeTheirPages(world: World): boolean {
  const browsers = world.all(Browser);
  return browsers.length > 0 && browsers.every(([, { page }]) => page !== null);
}

export const spec: Spec = {
  invariants: {
    /** A browser shows the complete page that it requested, or 404 if there is no such page. */
    pagesAreWhole: (world) => {
      const wrong = world
        .all(Browser)
        .find(([, { page, path }]) => page !== null && page !== (pageAt(path) ?? 'HTTP/1.0 404 Not Found'));
      return wrong === undefined ? null : `${wrong[0]} requests ${wrong[1].path}, and gets '${wrong[1].page}'`;
    },
    /** The server reads only what the browser has written, which is the same on each of its connections. */
    requestsAreIntact: (world) => {
      const browsers = new Map(world.all(Browser));
      for (const { other, received } of world.all(Server).flatMap(([, { connections }]) => [...connections.values()])) {
        const written = browsers.get(other)?.connection.outgoing ?? received;
        const wrong = received.find((line, index) => line !== written[index]);
        if (wrong !== undefined) return `the server reads '${wrong}', which ${other} did not write`;
      }
      return null;
    },
  },
  goals: { retrySucceeds: (world) => world.all(Browser).some(([, { retries, page }]) => retries > 0 && page !== null) },
  eventually: { allSeeTheirPages },
};
