import type { Loader } from '../loader.ts';
import { loaderAt } from './files.ts';

const QUESTION =
  'This link or file wants to run code that is not part of the studio. Run it only if you trust the sender. Run the code?';

const allowed = new Set<string>();

/** The page's loader. It asks the user once for each module that needs consent. */
export const loader: Loader = loaderAt(document.baseURI, (name) => {
  if (!allowed.has(name) && confirm(QUESTION)) allowed.add(name);
  return allowed.has(name);
});

/** Lists the modules that the user has allowed, for a worker, which cannot ask. */
export function allowedModules(): readonly string[] {
  return [...allowed];
}
