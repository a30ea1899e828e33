/** A fenced code block of a documentation page. */
export interface Block {
  readonly language: string;
  readonly text: string;
}

/** The fenced blocks of a page, in order. */
export function blocksOf(page: string): Block[] {
  return [...page.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(([, language = '', text = '']) => ({ language, text }));
}

/**
 * Converts a block of expected output into a pattern. A line of `…` matches any lines, and `…` within a line matches
 * any text.
 */
export function patternOf(output: string): RegExp {
  const literal = output.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`^${literal.replaceAll('\n…\n', '\n(?:[^]*\n)?').replaceAll('…', '.*')}$`);
}
