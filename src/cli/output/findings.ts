import { printable, printableLines } from '../../kernel/text/printable.ts';
import type { Finding } from '../../store/health/finding.ts';

/** Formats each finding as one line, followed by its indented remedy. */
export function describeFindings(findings: readonly Finding[]): string {
  return findings
    .map(
      ({ level, what, remedy }) => `${level}: ${printable(what)}\n${printableLines(remedy).replaceAll(/^/gm, '  ')}\n`,
    )
    .join('');
}

/** Converts findings for `--json`, without the fields that only the web console and the log use. */
export function findingsToJson(findings: readonly Finding[]): Finding[] {
  return findings.map(({ level, code, what, remedy }) => ({ level, code, what, remedy }));
}
