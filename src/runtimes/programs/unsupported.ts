import type { Replacements } from './replacements.ts';

export function replaceUnsupported(_replacements: Replacements): void {}
