/** Builds markup in which every interpolated string is text. */
import { escapeHtml } from './page.ts';

export class Html {
  readonly markup: string;

  /** @param markup  is trusted: use `html` for anything that comes from data or from a request */
  constructor(markup: string) {
    this.markup = markup;
  }
}

/** False and null render as nothing, for conditions. */
export type Content = Html | string | number | false | null | readonly Content[];

const NUMBER = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

/** Attribute values must be in double quotes. Numbers get thousands separators. */
export function html(parts: TemplateStringsArray, ...values: readonly Content[]): Html {
  return new Html(parts.map((part, at) => part + render(values[at] ?? null)).join(''));
}

function render(content: Content): string {
  if (content === null || content === false) return '';
  if (content instanceof Html) return content.markup;
  if (typeof content === 'string') return escapeHtml(content);
  return typeof content === 'number' ? NUMBER.format(content) : content.map(render).join('');
}
