import { SUBJECT, variantOf } from '../../protocols/entry.ts';
import type { Exports, Loader } from '../loader.ts';
import { addressOfCarried, isCarried } from '../run-link.ts';

/**
 * Loads what a link names from the site of the page at `base`.
 * @param trusts  is asked before code runs that came in a link
 */
export function loaderAt(base: string, trusts: (run: string) => boolean = () => true): Loader {
  /** Code and texts come from this site, or in the link itself. */
  const placeOf = (address: string): string => {
    const place = new URL(address, base);
    if (place.origin === new URL(base).origin) return place.href;
    throw new Error(`${place.origin} is another site: nothing of it is opened here`);
  };
  return {
    module: async (name): Promise<Exports> => {
      if (isCarried(name) && !trusts(name))
        throw new Error('the protocol of this link was not trusted, and does not run');
      if (isCarried(name)) return import(await addressOfCarried(name, new URL('.', base).href));
      const [, entry, file = 'index'] = SUBJECT.exec(name) ?? [];
      const place = placeOf(entry === undefined ? name : `src/protocols/${entry}/${file}.js`);
      try {
        return variantOf(await import(place), name);
      } catch (error) {
        if ((await fetch(place)).ok) throw error;
        throw new Error(`there is no protocol '${name}' here: the first page lists all that there are`, {
          cause: error,
        });
      }
    },
    text: async (name): Promise<string> => {
      const response = await fetch(placeOf(/^[a-z-]+\.jsonc$/.test(name) ? `scenarios/${name}` : name));
      if (!response.ok) throw new Error(`there is no ${name} beside this page`);
      return response.text();
    },
  };
}
