/** Adapts the examples in a command's help, which are written for a POSIX shell, to the user's shell. */
import { hasWindowsShell, shellWord } from '../../runtimes/host/shell/words.ts';

const EXAMPLE = /^ {2}\$0 .*$/gm;
/** Matches a word in single quotes, a list with commas, or `--`. */
const SPECIAL_WORD = /(?<= )(?:'([^']*)'|\S+,\S+|--)(?= |$)/g;

/** Windows PowerShell has neither `&&` nor `<`, and cmd.exe has no single quotes. */
export function adaptExamples(notes: string): string {
  if (!hasWindowsShell()) return notes;
  return notes.replace(EXAMPLE, (line) =>
    line
      .replace(SPECIAL_WORD, (word, quoted: string | undefined) => shellWord(quoted ?? word))
      .replace(/^ {2}(.*) < (\S+)$/, '  type $2 | $1')
      .replaceAll(' && ', '\n  '),
  );
}
