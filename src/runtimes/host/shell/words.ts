/** Quotes and arranges the command lines that error messages suggest, so that they can be pasted into the user's shell. */

import { argumentWords, posixWord, quotedPosixCommand } from '../../../kernel/text/posix-shell.ts';
import { printable } from '../../../kernel/text/printable.ts';

export { argumentWords };

const PEM_PRIVATE_KEY = /-----BEGIN [\w ]*PRIVATE KEY-----/;

/** Returns whether commands are typed into PowerShell or cmd.exe. Git Bash, a POSIX shell, sets MSYSTEM. */
export function hasWindowsShell(): boolean {
  return process.platform === 'win32' && !process.env['MSYSTEM'];
}

/**
 * Quotes a word if a shell would otherwise change it. The result contains no control character. An inline private key
 * becomes the placeholder FILE, because suggested commands end up in logs.
 */
export function shellWord(word: string): string {
  if (PEM_PRIVATE_KEY.test(word)) return word.replace(/^(--[\w-]+=)?.*/s, '$1FILE');
  return hasWindowsShell() ? windowsWord(word) : posixWord(word);
}

export function shellLine(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}

/** Puts single quotes around a line of `shellLine`, for use within a sentence. */
export function quotedCommand(line: string): string {
  return hasWindowsShell() ? `'${line}'` : quotedPosixCommand(line);
}

/** Returns a flag with its value. A value that starts with a dash is joined with `=`, or it would be read as a flag. */
export function flagWords(flag: string, value: string): string[] {
  return value.startsWith('-') ? [`--${flag}=${value}`] : [`--${flag}`, value];
}

/** Quotes a word for the C runtime of Windows, in which backslashes are special only before a quote. */
export function doubleQuoted(word: string): string {
  const escaped = word.replace(/(?<!\\)\\+(?="|$)/g, '$&$&').replaceAll('"', '""');
  return `"${escaped}"`;
}

/**
 * Quotes a word for PowerShell or cmd.exe, with double quotes, which both accept. Where the two differ, it follows
 * PowerShell. A bare `a,b`, `-a.b` or `--` is quoted too, because PowerShell would split or drop it on the way through
 * npm's shims.
 *
 * A word with `$`, a backtick, a curly quote, a control character or `%NAME%` is therefore right only in PowerShell.
 * There, a backslash before a quote or at the end of a word arrives doubled.
 */
function windowsWord(word: string): string {
  if (/^[\w./:+-][\w./:=@+-]*$/.test(word) && !/^--$|^-\w.*[.:]/.test(word)) return word;
  return doubleQuoted(word)
    .replace(/[$`“”„]/g, '`$&')
    .replace(/[^ -~]/gu, (each) => (printable(each) === each ? each : `$([char]${each.charCodeAt(0)})`));
}
