/**
 * Quotes suggested commands for a POSIX shell. It is for deterministic code, which cannot know the user's shell. Other code
 * uses `runtimes/host/shell/words.ts`.
 */
import { BYTES_PER_UNIT_MAX, writeText } from '../data/text.ts';
import { printable } from './printable.ts';

/** Orders a command's arguments and flags. If an argument starts with a dash, the arguments go last, after `--`. */
export function argumentWords(positionals: readonly string[], flags: readonly string[] = []): string[] {
  return positionals.some((word) => /^-./s.test(word)) ? [...flags, '--', ...positionals] : [...positionals, ...flags];
}

/** Returns a command in single quotes, for use within a sentence. */
export function posixSuggestion(command: string, positionals: readonly string[]): string {
  return quotedPosixCommand([command, ...argumentWords(positionals).map(posixWord)].join(' '));
}

/** So that quotes do not nest, the line's words get double quotes wherever those mean the same. */
export function quotedPosixCommand(line: string): string {
  const requote = (part: string): string => part.replace(/^'([^"$`\\!]*)'$/, '"$1"');
  return `'${line.replace(/\\'|\$?'[^']*'/g, requote)}'`;
}

export function posixWord(word: string): string {
  if (/^[\w./:,@%+-][\w./:=,@%+-]*$/.test(word)) return word;
  if (printable(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  // Write control characters with "$(printf …)", which every sh supports. That form drops a trailing newline, so a word
  // that ends in one uses the less portable $'…'.
  return word.endsWith('\n') ? `$'${withOctalEscapes(word)}'` : `"$(printf '${withOctalEscapes(word)}')"`;
}

/** Also escapes what is special to printf (`%`, a leading `-`) and to history expansion (`!`). */
function withOctalEscapes(word: string): string {
  return word.replace(/^-|[^ -~]|['\\%!]/gu, (character) => {
    const bytes = new Uint8Array(BYTES_PER_UNIT_MAX * character.length);
    const used = bytes.subarray(0, writeText(character, bytes, 0));
    return Array.from(used, (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  });
}
