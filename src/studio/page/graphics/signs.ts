import { html } from 'htm/preact';
import type { VNode } from 'preact';

/** Icons as SVG paths on a 16 by 16 grid, so that they do not depend on installed fonts. */
const ICONS = {
  deliver: 'M2 8h11M9 4l4 4-4 4',
  lose: 'M1.5 8h5M9 5l5 6M14 5l-5 6',
  twice: 'M2 5.5h8M2 10.5h8M8.5 2.5l5.5 5.5-5.5 5.5',
  corrupt: 'M1.5 8h2.5l1.5-3.5 2.5 7L9.5 8h4.5M11.5 5.5L14 8l-2.5 2.5',
  timer: 'M8 14a5 5 0 1 0 0-10 5 5 0 0 0 0 10M8 6.5V9l1.8 1.2M6.5 1.5h3',
  disk: 'M3 4.5h10L8 12.5z',
  input: 'M2 8h7M6 5l3 3-3 3M9.5 2.5H13v11H9.5',
  crash: 'M3.5 3.5l9 9M12.5 3.5l-9 9',
  restart: 'M12.6 9.2A4.8 4.8 0 1 1 11.4 4.6M12.4 1.8v3.4H9',
  cut: 'M1.5 8h4M10.5 8h4M6 13l4-10',
  heal: 'M1.5 8h13M5 5v6M11 5v6',
  first: 'M4 3.5v9M12 3.5L7 8l5 4.5',
  back: 'M10 3.5L5.5 8l4.5 4.5',
  on: 'M6 3.5L10.5 8 6 12.5',
  last: 'M12 3.5v9M4 3.5L9 8l-5 4.5',
  play: 'M5 3l7.5 5L5 13z',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  cause: 'M13 12.5V8H4M7 4.5L3.5 8 7 11.5',
  consequence: 'M3 3.5V8h9M9 4.5L12.5 8 9 11.5',
  previous: 'M8 12V4M4.5 7.5L8 4l3.5 3.5M3 14h10',
  next: 'M8 4v8M4.5 8.5L8 12l3.5-3.5M3 2h10',
  watch: 'M1.5 8S4 3.8 8 3.8 14.5 8 14.5 8 12 12.2 8 12.2 1.5 8 1.5 8M8 9.6a1.6 1.6 0 1 0 0-3.2 1.6 1.6 0 0 0 0 3.2',
  branch: 'M4 2.5v11M4 9c0-3 7-1.5 7-5.5M8.8 5.6L11 3.2l2.4 2.2',
  search: 'M7 11.5a4.5 4.5 0 1 0 0-9 4.5 4.5 0 0 0 0 9M10.3 10.3l4 4',
  nearer: 'M3 8h10M8 3v10',
  farther: 'M3 8h10',
  whole: 'M2 8h12M4.5 5.5L2 8l2.5 2.5M11.5 5.5L14 8l-2.5 2.5',
  help: 'M5.5 6a2.5 2.5 0 1 1 3.8 2.1c-.9.6-1.3 1-1.3 2M8 12.6v.4',
  undo: 'M5.5 3L2.5 6l3 3M3 6h6.5a3.5 3.5 0 0 1 0 7H6',
  odds: 'M2 13.5c6 0 5-9.5 12-10M2 2v12h12',
  share:
    'M6.8 9.2a3 3 0 0 0 4.2 0l2.3-2.3a3 3 0 0 0-4.2-4.2L8 3.8M9.2 6.8a3 3 0 0 0-4.2 0L2.7 9.1a3 3 0 0 0 4.2 4.2L8 12.2',
} as const;

export type IconName = keyof typeof ICONS;

export function icon(name: IconName): VNode {
  return html`<svg class="sign" viewBox="0 0 16 16" width="16" height="16" aria-hidden="true"><path d=${ICONS[name]} /></svg>`;
}
