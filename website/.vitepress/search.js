// VitePress sends the functions below to the browser as text, so they cannot use anything outside themselves.

/** Drops filler words, and reduces "retries" and "retrying" to one stem. */
function processTerm(term) {
  const word = term.toLowerCase();
  const filler =
    /^(?:an?|and|are|be|by|can|did|do|does|for|happens|how|i|if|in|is|it|me|my|of|on|or|should|that|the|there|this|to|use|using|was|we|what|when|where|which|why|will|with|you|your)$/;
  if (filler.test(word)) return null;
  return word
    .replace(/ie[sd]$/, 'y')
    .replace(/(?<=\w\w[^s])s$/, '')
    .replace(/(?<=\w\w)([gnpt])\1(?:ing|ed)$/, '$1')
    .replace(/(?<=\w{3})(?:ing|ed|e|(?<=at)ion)$/, '');
}

/**
 * Ranks task pages first, and last the generated pages and the changelog, which mention everything.
 * A page's opening, which has no titles above it, ranks before its sections: its title names the whole topic.
 */
function boostDocument(url, _term, { titles }) {
  if (/\/(?:reference\/(?:api|cli)|repository\/|lab\/catalogue-entries)/.test(url)) return 0.25;
  const pageBoost = url.includes('/reference/') ? 0.6 : 1;
  return titles.length === 0 ? 1.5 * pageBoost : pageBoost;
}

/** Allows a typo only in a long word. Otherwise "node" would match "code" and "mode". */
function fuzzy(term) {
  return term.length > 5 ? 0.2 : false;
}

/** Only the last word can be unfinished. */
function prefix(_term, index, terms) {
  return index === terms.length - 1;
}

/** With VitePress's weight of 4, one common word in a title outranks the rare word of a question in a text. */
const boost = { title: 2.5, text: 2, titles: 1 };
/** MiniSearch's defaults, except for a lower penalty on length (`b`): a section with an example or a table is long. */
const bm25 = { k: 1.2, b: 0.3, d: 0.5 };

function renderForSearch(source, env, markdown) {
  env.isForSearch = true;
  const html = markdown.render(source, env);
  return env.frontmatter?.search === false ? '' : html;
}

export const search = {
  provider: 'local',
  options: {
    _render: renderForSearch,
    miniSearch: { options: { processTerm }, searchOptions: { boost, bm25, boostDocument, fuzzy, prefix } },
  },
};
