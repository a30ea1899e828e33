/** The build bundles this module with `marked`, which is a development dependency. */
import { Marked } from 'marked';

/** Converts Markdown of this package to HTML. It does not sanitize. */
export function markdownToHtml(markdown: string): string {
  return new Marked().parse(markdown, { async: false }) as string;
}
