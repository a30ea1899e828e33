import { printable, printableLines } from '../../kernel/text/printable.ts';
import type { Finding } from '../../store/admin/findings.ts';

/** Formats each finding as one line, followed by its indented remedy. */
export function describeFindings(findings: readonly Finding[]): string {
  return findings
    .map(
      ({ level, what, remedy }) => `${level}: ${printable(what)}\n${printableLines(remedy).replaceAll(/^/gm, '  ')}\n`,
    )
    .join('');
}
