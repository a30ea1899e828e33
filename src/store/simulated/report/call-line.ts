import { sep } from 'node:path';
import { type Origin, sitesOfOrigin } from '../../../runtimes/programs/call-origins.ts';

/**
 * Maximum number of stack frames shown for a call. More than one, because the innermost is often in a shared helper.
 */
const SITES_MAX = 3;

/** Returns the line of a call and those of its callers, such as `mail.js:3:7, from shop.js:9:5`, or '' if it is unknown. */
export function describeLine(origin: Origin): string {
  const directory = process.cwd() + sep;
  const sites = [...new Set(sitesOfOrigin(origin))].slice(0, SITES_MAX);
  return sites.map((site) => (site.startsWith(directory) ? site.slice(directory.length) : site)).join(', from ');
}
