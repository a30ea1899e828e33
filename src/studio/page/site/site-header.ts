import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { ManualLink } from './manual-link.ts';

/** The pages that the home page leads to, by URL fragment. */
export const SECTIONS = {
  syllabus: { title: 'Syllabus', summary: 'Start here: the lessons, questions and labs of the course, in order.' },
  lessons: { title: 'Lessons', summary: 'See how a protocol works, then predict and reproduce a classic bug in it.' },
  labs: { title: 'Labs', summary: 'Build a sharded key-value store in four graded labs, in any language.' },
  store: { title: 'The store', summary: "Step through Coterie's own key-value store under crashes and partitions." },
  own: { title: 'Your protocol', summary: 'Write a protocol, then step through it and model check it here.' },
} as const;

export function SiteHeader({ current }: { readonly current?: keyof typeof SECTIONS }): VNode {
  return html`<header class="top">
    <a class="brand" href="#">Coterie studio</a>
    <nav class="sections" aria-label="Sections">${Object.entries(SECTIONS).map(
      ([name, { title }]) => html`<a href=${`#${name}`} aria-current=${name === current ? 'page' : null}>${title}</a>`,
    )}</nav>
    <${ManualLink} />
  </header>`;
}
