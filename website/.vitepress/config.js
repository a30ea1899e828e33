// main.js copies this folder beside the collected pages.
import { readFileSync } from 'node:fs';
import { search } from './search.js';

const LAB_SIDEBAR = sidebarOf('../lab/contents.md');
/** The lab's index also lists pages outside its folder. */
const LAB_PATHS = [
  '/lab/',
  ...LAB_SIDEBAR.flatMap(({ items }) => items.map(({ link }) => link)).filter((link) => !link.startsWith('/lab/')),
];
/** Matches the same pages, whose paths have no extension in the navigation bar. */
const LAB_PATTERN = LAB_PATHS.map((path) => path.replace('.md', '$')).join('|');

/** Each section of an index is a group of the sidebar, and the first link of each list item is a page. */
function sidebarOf(page) {
  const [, ...sections] = readFileSync(new URL(page, import.meta.url), 'utf8').split(/^## /m);
  return sections.map((section, index) => ({
    text: section.split('\n')[0],
    collapsed: index > 0,
    items: [...section.matchAll(/^- \[(.*?)\]\((.*?)\)/gm)].map(([, text, link]) => ({ text, link })),
  }));
}

/** GitHub's anchor for a heading, so that a link works in both places. */
function slugify(heading) {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}

function extendMarkdown(markdown) {
  const { rules } = markdown.renderer;
  const { escapeHtml } = markdown.utils;
  const { fence, link_open: openLink } = rules;
  rules.fence = (tokens, index, options, env, renderer) => {
    const { info, content } = tokens[index];
    if (info === 'mermaid') return `<MermaidDiagram source="${escapeHtml(content)}" />`;
    // Highlighting is slow, and the search index needs only the text.
    return env.isForSearch ? `<pre>${escapeHtml(content)}</pre>` : fence(tokens, index, options, env, renderer);
  };
  // Without v-pre, Vue would evaluate {{ … }}. A URL that cannot wrap would squeeze a table's other columns.
  rules.code_inline = (tokens, index, _options, env) => {
    const code = escapeHtml(tokens[index].content);
    return `<code v-pre>${env.isForSearch ? code : code.replaceAll('://', '://<wbr>')}</code>`;
  };
  // The course is not part of VitePress's application, whose router ignores links with a target.
  rules.link_open = (tokens, index, ...rest) => {
    const isCourse = tokens[index].attrGet('href').startsWith('/course/');
    const tag = openLink(tokens, index, ...rest);
    return isCourse ? tag.replace('<a ', '<a target="_self" ') : tag;
  };
}

export default {
  title: 'Coterie',
  description:
    "A distributed, fault-tolerant, strongly consistent key-value store for your service's data, jobs and locks",
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  ignoreDeadLinks: [/^\/course\//],
  metaChunk: true,
  markdown: {
    html: false,
    linkify: false,
    attrs: { disable: true },
    anchor: { slugify },
    // The examples' output is in comments, which the default dark theme makes hard to read.
    theme: { light: 'github-light', dark: 'github-dark-default' },
    config: extendMarkdown,
  },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/start/node', activeMatch: `^(?!${LAB_PATTERN})/.` },
      { text: 'Lab', link: '/start/lab', activeMatch: `^(?:${LAB_PATTERN})` },
      { text: 'Course', link: '/course/index.html#syllabus', target: '_self' },
    ],
    sidebar: { ...Object.fromEntries(LAB_PATHS.map((path) => [path, LAB_SIDEBAR])), '/': sidebarOf('../contents.md') },
    outline: [2, 3],
    search,
  },
  // The search index is one large chunk, which loads on demand.
  // Vite 5's default target includes Safari 14, for which esbuild can no longer compile destructuring.
  vite: { build: { target: 'es2022', chunkSizeWarningLimit: 2_000 } },
};
