import { printableLines } from '../text/printable.ts';
import { COLOURS } from './colours.ts';

export function escapeHtml(text: string): string {
  return printableLines(text).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}

const STYLE = `${COLOURS}
* { box-sizing: border-box; }
body { margin: 0 auto; padding: 16px; max-width: 1400px; background: var(--paper); color: var(--ink); font: 15px/1.5 system-ui, sans-serif; }
h1 { font-size: 20px; line-height: 1.3; margin: 0 0 4px; overflow-wrap: anywhere; }
h2 { font-size: 15px; margin: 24px 0 6px; }
p { margin: 4px 0 12px; max-width: 90ch; overflow-wrap: anywhere; }
.quiet { color: var(--quiet); font-size: 13px; }
.wrong { color: var(--wrong); }
.right { color: var(--green); }
pre { margin: 8px 0; overflow: auto; font: 12.5px/1.5 ui-monospace, monospace; }
summary { cursor: pointer; }
a { color: var(--blue); }
`;

/** The content of a self-contained HTML page that uses the studio's colours. */
export interface HtmlPage {
  readonly title: string;
  readonly style: string;
  /** HTML markup, which is inserted without escaping. */
  readonly body: string;
}

export function renderPage({ title, style, body }: HtmlPage): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title>
<style>${STYLE}${style}</style>
${body}
</html>
`;
}
