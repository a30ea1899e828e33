/** Reads the flags with which Node was started. */
import { splitNodeOptions } from '../../kernel/text/node-options.ts';

/** Returns the words of `NODE_OPTIONS` and then those of the command line, which override them. */
export function nodeFlags(): string[] {
  return [...splitNodeOptions(process.env['NODE_OPTIONS'] ?? ''), ...process.execArgv];
}

/** Returns whether Node's flags suppress a process warning. For warnings that cannot go through `emitWarning`. */
export function isWarningDisabled(type: string, code: string): boolean {
  const words = nodeFlags();
  let printsWarnings = true;
  for (const [at, word] of words.entries()) {
    const [name = '', value = words[at + 1]] = word.split('=');
    const flag = name.replaceAll('_', '-'); // Node accepts both underscores and dashes
    if (flag === '--disable-warning' && (value === type || value === code)) return true;
    if (flag === '--warnings' || flag === '--no-warnings') printsWarnings = flag === '--warnings';
  }
  return !printsWarnings || process.env['NODE_NO_WARNINGS'] === '1';
}
