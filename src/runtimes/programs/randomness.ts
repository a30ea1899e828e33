import type { Replacements } from './replacements.ts';

export function replaceRandomness(_replacements: Replacements): void {}
