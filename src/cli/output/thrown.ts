import { relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { printable } from '../../kernel/text/printable.ts';
import { describeFrame, framesOf, type StackFrame } from '../../kernel/thrown.ts';
import { CommandFailure } from '../command.ts';

const SOURCES = fileURLToPath(new URL('../../', import.meta.url));

/** An error thrown by a node in a child process, with the stack frames that the child reported. */
export class NodeFailure extends CommandFailure {
  readonly frames: readonly StackFrame[];

  constructor(message: string, frames: readonly StackFrame[]) {
    super(message);
    this.frames = frames;
  }
}

/** Returns the stack frames of the first error in the cause chain that was thrown in user code, or none. */
export function userFrames(error: unknown): readonly StackFrame[] {
  if (!(error instanceof Error)) return [];
  if (error instanceof NodeFailure) return error.frames;
  const frames = framesOf(error);
  const file = frames[0]?.file ?? SOURCES;
  return file.startsWith(SOURCES) || file.includes(`${sep}node_modules${sep}`) ? userFrames(error.cause) : frames;
}

/** Formats stack frames one per line, innermost first, with paths relative to the working directory. */
export function describeFrames(frames: readonly StackFrame[]): string {
  return frames.map((frame) => `  ${printable(describeFrame(frame, displayPath))}\n`).join('');
}

/** Returns a path relative to the working directory if the file is inside it, and otherwise the path unchanged. */
export function displayPath(file: string): string {
  const path = relative('.', file);
  return path.startsWith('..') ? file : path;
}
