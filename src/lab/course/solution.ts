/** The nodes that run a student's program. */

import type { NodeId } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { externalNode, type Program, ProgramError } from '../external/index.ts';
import { ReplyCache } from '../external/reply-cache.ts';
import { type LabTest, TestFailure } from './lab.ts';

/** Runs repeat most of each other's steps. */
const replyCache = new ReplyCache();

export function solutionNodes(
  { nodes }: LabTest,
  program: Program,
  onWarning?: (warning: string) => void,
): Map<NodeId, NodeDefinition> {
  const options = { replyCache, onWarning };
  return new Map(Object.entries(nodes).map(([node, config]) => [node, externalNode(program, config, options)]));
}

/** Converts an error that a step of the solution threw. Any other error is the lab's or ours, and is thrown again. */
export function programFailure(error: unknown): TestFailure {
  if (error instanceof TestFailure) return error;
  if (!(error instanceof ProgramError)) throw error;
  return new TestFailure(error.code === 'flood' ? 'flood' : 'program', error.message, { cause: error });
}
