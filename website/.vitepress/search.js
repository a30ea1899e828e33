// VitePress sends the functions below to the browser as text, so they cannot use anything outside themselves.

/** Drops filler words, and reduces "retries" and "retrying" to one stem. `field` is undefined for a word of a query. */
function processTerm(term, field) {
  const word = term.toLowerCase();
  const filler =
    /^(?:an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|should|the|to|what|when|where|which|why|with)$/;
  if (filler.test(word)) return null;
  const stem = word
    .replace(/ie[sd]$/, 'y')
    .replace(/(?<=\w\w[^s])s$/, '')
    .replace(/(?<=\w\w)([gnpt])\1(?:ing|ed)$/, '$1')
    .replace(/(?<=\w{4})(?:ing|ed|e|(?<=at)ion)$/, '');
  // Operators say "node" where the manual says "member".
  return field !== undefined && stem === 'member' ? [stem, 'node'] : stem;
}

/** Ranks task pages first, and last the generated pages and the changelog, which mention everything. */
function boostDocument(url) {
  if (/\/(?:reference\/(?:api|cli)|repository\/|lab\/catalogue-entries)|\/#/.test(url)) return 0.25;
  return url.includes('/reference/') ? 0.6 : 1;
}

/** Allows a typo only in a long word. Otherwise "node" would match "code" and "mode". */
function fuzzy(term) {
  return term.length > 5 ? 0.2 : false;
}

/** Only the last word can be unfinished. */
function prefix(_term, index, terms) {
  return index === terms.length - 1;
}

function renderForSearch(source, env, markdown) {
  env.isForSearch = true;
  const html = markdown.render(source, env);
  return env.frontmatter?.search === false ? '' : html;
}

export const search = {
  provider: 'local',
  options: {
    _render: renderForSearch,
    miniSearch: { options: { processTerm }, searchOptions: { boostDocument, fuzzy, prefix } },
  },
};
