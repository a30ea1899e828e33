/**
 * Divides the long test files into CI's rounds. A run of CI has the guards and one round of the other long files.
 * A file's round is a hash of its path, so adding or removing a file moves no other.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isMarkedAsGuard, suiteOf } from './select.ts';

/** `.ci/parts.sh` reads this file too. */
const COUNT_FILE = new URL('../../.ci/round-count', import.meta.url);
/** Has no leading zero, which Bash reads as octal, and few enough digits to be exact. */
const WHOLE_NUMBER = /^(?:0|[1-9]\d{0,8})$/;

export interface Rotation {
  /** The round whose files run, counted modulo the number of rounds. Null for all rounds. */
  readonly round: number | null;
  readonly guards: 'include' | 'only' | 'skip';
}

interface RotationFlags {
  readonly round?: string;
  readonly guards?: boolean;
  readonly 'skip-guards'?: boolean;
}

export function roundCount(): number {
  const count = parseWholeNumber('.ci/round-count', readFileSync(COUNT_FILE, 'utf8').trimEnd());
  if (count === 0) throw new Error('.ci/round-count must be at least 1 (got 0)');
  return count;
}

export function parseWholeNumber(name: string, text: string): number {
  if (!WHOLE_NUMBER.test(text))
    throw new Error(`${name} must be a whole number from 0 to 999999999, without leading zeros (got "${text}")`);
  return Number(text);
}

/** Returns null if none of the flags is given. */
export function rotationOf({
  round,
  guards = false,
  'skip-guards': skipsGuards = false,
}: RotationFlags): Rotation | null {
  if (round === undefined && !guards && !skipsGuards) return null;
  if (guards && (round !== undefined || skipsGuards))
    throw new Error('--guards cannot be combined with --round or --skip-guards');
  return {
    round: round === undefined ? null : parseWholeNumber('--round', round),
    guards: guards ? 'only' : skipsGuards ? 'skip' : 'include',
  };
}

/** Drops the long files that the rotation leaves out. Throws if `files` has no long file, or none is left. */
export function rotate(files: readonly string[], { round, guards }: Rotation): string[] {
  const isLong = (file: string): boolean => suiteOf(file) === 'long';
  if (!files.some(isLong))
    throw new Error('--round, --guards and --skip-guards select among long files; use them with npm run test:long');
  const count = roundCount();
  const kept = files.filter((file) => {
    if (!isLong(file)) return true;
    if (isMarkedAsGuard(file)) return guards !== 'skip';
    return guards !== 'only' && (round === null || roundOf(file, count) === round % count);
  });
  if (kept.length === 0) throw new Error('--round, --guards or --skip-guards leaves no test to run');
  return kept;
}

function roundOf(file: string, count: number): number {
  return hash('sha1', file, 'buffer').readUInt32BE() % count;
}
