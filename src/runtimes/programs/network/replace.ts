import type { Replacements } from '../replacements.ts';

export function replaceNetwork(_replacements: Replacements): void {}
