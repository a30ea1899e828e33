import { html } from 'htm/preact';
import type { VNode } from 'preact';

/** Links back to the manual if the course is part of its site, whose build (`website/main.js`) adds the address. */
export function ManualLink(): VNode | null {
  const manual = document.querySelector<HTMLLinkElement>('link[rel="help"]');
  return manual && html`<a class="manual" href=${manual.href}>Coterie manual</a>`;
}
