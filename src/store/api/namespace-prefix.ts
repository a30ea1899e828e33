/** The rules for the prefixes of namespaces. Each function returns null, or the rest of a sentence about the setting. */

/** Each costs at least one read in every scrape of `/metrics`. */
const MONITORED_NAMESPACES_MAX = 1_000;

export function prefixProblem(prefix: string): string | null {
  return prefix.endsWith('/')
    ? null
    : `must end in "/", so that "t1" does not cover the keys of "t10": got "${prefix}"`;
}

export function monitoredNamespacesProblem(prefixes: unknown): string | null {
  if (!Array.isArray(prefixes) || !prefixes.every((prefix) => typeof prefix === 'string' && prefix.isWellFormed()))
    return 'must be a list of prefixes, such as ["tenants/acme/"]';
  if (prefixes.length > MONITORED_NAMESPACES_MAX)
    return `may list at most ${MONITORED_NAMESPACES_MAX} prefixes: got ${prefixes.length}`;
  const problem = prefixes.map(prefixProblem).find((each) => each !== null);
  return problem === undefined ? null : `has a prefix that ${problem}`;
}
