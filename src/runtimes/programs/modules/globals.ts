import type { Replacements } from '../replacements.ts';

export function replaceGlobals(_replacements: Replacements): void {}
