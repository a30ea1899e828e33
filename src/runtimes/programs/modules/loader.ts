import type { Program } from '../program.ts';

/** Evaluates an entry file with fresh module state. Call it as the program. Resolves after any top-level `await`. */
export async function loadEntry(_program: Program, _path: string): Promise<void> {}
