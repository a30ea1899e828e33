import type { TestContext } from 'node:test';
import { emitted } from './warnings.ts';

export interface Warning {
  readonly message: string;
  readonly code?: string;
  readonly detail?: string;
}

/** Collects process warnings in place of printing them, until the test ends. */
export function collectWarnings(t: TestContext): Warning[] {
  emitted.clear(); // otherwise an earlier test would suppress a once-only warning
  const warnings: Warning[] = [];
  t.mock.method(process, 'emitWarning', (message: string, options: object) => {
    warnings.push({ message, ...options });
  });
  return warnings;
}
