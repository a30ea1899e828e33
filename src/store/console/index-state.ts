/** Describes the indexes of a collection: their fields, their states and the progress of their builds. */
import { type Content, html } from '../../kernel/html/template.ts';
import { toByteString } from '../api/byte-string.ts';
import type { IndexLayout } from '../recipes/collection/indexes/layout.ts';
import { mayRead, orRefusal, type Viewer } from './context.ts';
import { link, url } from './html.ts';
import { prefixSpan } from './key-scan.ts';
import { escapeBytes, inline } from './text.ts';

export function collectionUrl(prefix: string, index?: string): string {
  return url('collection', { prefix: escapeBytes(Buffer.from(prefix)), index });
}

/** Returns the cells for the headings Index, Fields and State. The name of a ready index links to its lookup. */
export async function indexCells(viewer: Viewer, prefix: string, index: IndexLayout): Promise<Content[]> {
  const { name, fields, unique, arrayField, includeMissing, state } = index.definition;
  const traits = [
    unique && 'unique',
    arrayField !== undefined && `elements of ${arrayField}`,
    includeMissing === true && 'includes missing values',
  ].filter((trait) => trait !== false);
  return [
    state === 'ready' ? link(collectionUrl(prefix, name), inline(name)) : inline(name),
    [inline(fields.join(', ')), traits.length > 0 && html` <span class="quiet">${traits.join(', ')}</span>`],
    await describeState(viewer, prefix, index),
  ];
}

async function describeState(viewer: Viewer, prefix: string, index: IndexLayout): Promise<Content> {
  switch (index.definition.state) {
    case 'ready':
      return html`<span class="right">ready</span>`;
    case 'dropped':
      return html`<span class="quiet">dropped</span>`;
    case 'building': {
      const progress = await orRefusal('permissionDenied', describeProgress(viewer, prefix, index));
      return html`<span class="wrong">building</span> ${progress !== 'permissionDenied' && progress}`;
    }
  }
}

async function describeProgress(viewer: Viewer, prefix: string, { progressKey }: IndexLayout): Promise<Content> {
  const { store } = viewer;
  const saved = await store.get(progressKey);
  if (saved === null) return html`<span class="quiet">no progress yet: its build has not started, or has failed</span>`;
  const keyPrefix = toByteString(Buffer.from(prefix));
  if (!mayRead(viewer, prefixSpan(keyPrefix))) return null;
  const done = toByteString(saved.value) > keyPrefix ? await store.count({ prefix, to: saved.value }) : 0;
  const total = Math.max(done, await store.count({ prefix }));
  const percent = total === 0 ? 100 : Math.floor((100 * done) / total);
  return html`<progress max="100" value="${percent}" aria-label="Progress of the build"></progress> ${percent}% <span class="quiet">${done} of ${total} entries</span>`;
}
