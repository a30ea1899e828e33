import type { Replacements } from './replacements.ts';

export function replaceProcess(_replacements: Replacements): void {}
