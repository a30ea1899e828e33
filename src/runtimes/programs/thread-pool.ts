import type { Replacements } from './replacements.ts';

export function replaceThreadPool(_replacements: Replacements): void {}
