import { type AnyProcess, address, type NodeDefinition, type Spec } from '../../kernel/index.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes } from '../entry.ts';
import { Browser, Server } from './http.ts';

export const about: About = {
  what: 'a page is asked for, and comes whole',
  paper: 'Berners-Lee, Fielding and Frystyk, "Hypertext Transfer Protocol, HTTP/1.0"',
  year: 1996,
  cost: 'a conversation for each page',
};

export const PAGES: Readonly<Record<string, string>> = {
  '/': 'Welcome',
  '/news': 'It rains.\nIt rained yesterday.\nIt will rain tomorrow.\nFor ever.\nAnd then\nthe sun comes out.',
};
const NOT_FOUND = 'HTTP/1.0 404 Not Found';

export const spec: Spec = {
  invariants: {
    pagesAreWhole: (world) => {
      const wrong = world
        .all(Browser)
        .find(([, { page, path }]) => page !== null && page !== (PAGES[path] ?? NOT_FOUND));
      return wrong === undefined ? null : `${wrong[0]} asks for ${wrong[1].path}, and gets '${wrong[1].page}'`;
    },
  },
  goals: { allSeeTheirPages: (world) => world.all(Browser).every(([, { page }]) => page !== null) },
};

export type Make = (...given: ConstructorParameters<typeof Server>) => AnyProcess;

/** Says who asks for what. */
export function web(paths: Readonly<Record<string, string>>, make: Make = (...given) => new Server(...given)): Nodes {
  const browser = (path: string): NodeDefinition => {
    return ({ life }) => new Browser(address('server'), life, path);
  };
  const browsers = Object.entries(paths).map(([name, path]) => [name, browser(path)]);
  return { server: ({ life }) => make(life, PAGES), ...Object.fromEntries(browsers) };
}

export const nodes: Nodes = web({ ann: '/' });

export const check: Checked = { budgets: { duplicates: 1, timers: 0 } };

export const larger: Larger = { nodes: web({ ann: '/', bob: '/news', cid: '/nowhere', dan: '/news' }) };

export const faults: readonly string[] = ALL_BUT_CRASHES;
