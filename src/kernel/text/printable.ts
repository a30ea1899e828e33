/**
 * Escapes text from users, files and servers before a person sees it, so that it cannot control a terminal, forge a line
 * of a log, or reorder what is displayed around it.
 *
 * The escapes are JSON's (`\n`, `\u001b`), and backslashes are left alone. Escaping twice therefore changes nothing, and
 * escaped JSON still parses to the same values.
 */

/** C0, DEL and C1 controls, the bidirectional controls, and the Unicode line and paragraph separators. */
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;
const CONTROL_EXCEPT_LAYOUT = /[[\p{Cc}\p{Bidi_Control}\u2028\u2029]--[\n\t]]/gv;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Escapes every control character. For a name or value that is shown inside a line. */
export function printable(text: string): string {
  return text.replace(CONTROL, escapeCharacter);
}

/** Escapes every control character except newline and tab. For text that is already laid out in lines. */
export function printableLines(text: string): string {
  return text.replace(CONTROL_EXCEPT_LAYOUT, escapeCharacter);
}

function escapeCharacter(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
