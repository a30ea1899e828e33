import type { Replacements } from './replacements.ts';

export function replaceTime(_replacements: Replacements): void {}
