import type { NodeId } from '../../../kernel/address.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { equalBytes } from '../../../kernel/data/equal.ts';
import type { Effect, Message, NodeDefinition } from '../../../kernel/process.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { Replay } from '../../../kernel/traces/replay.ts';
import type { ProcessStep, Trace, TraceStep } from '../../../kernel/traces/trace.ts';

export interface Reexecuted {
  readonly trace: Trace;
  /** Number of the first step whose effects have changed, counted from 1. Null if there is none. */
  readonly firstChanged: number | null;
}

/**
 * Executes a trace whose inputs have been edited, and replaces its effects with the new ones, so that it replays. The
 * result ends before a step that cannot follow the original: one that needs other random choices, or that now throws.
 */
export function reexecute({ header, steps }: Trace, nodes: ReadonlyMap<NodeId, NodeDefinition>): Reexecuted {
  const replay = new Replay(nodes);
  const executed: TraceStep[] = [];
  /** The messages that are now sent in place of the original ones. */
  const replaced = new Map<Message, Message>();
  let firstChanged: number | null = null;
  for (const original of steps) {
    const step = 'process' in original ? withNewMessage(original, replaced) : original;
    const repeated = replay.take(step);
    if (repeated === null || !('process' in step)) {
      executed.push(step);
      continue;
    }
    const { effects, failure, choices } = repeated;
    const canFollow = choices.divergence() === null && (failure === null) === (step.error === undefined);
    if (!canFollow || !equalBytes(encode(effects), encode(step.effects))) {
      firstChanged ??= executed.length + 1;
      noteNewMessages(step.effects, effects, replaced);
    }
    if (!canFollow) break;
    executed.push({ ...step, effects, ...(failure !== null && { error: errorMessage(failure.thrown) }) });
  }
  return { trace: { header, steps: executed }, firstChanged };
}

function withNewMessage(step: ProcessStep, replaced: ReadonlyMap<Message, Message>): ProcessStep {
  const { event } = step;
  if (event.type !== 'message') return step;
  return { ...step, event: { ...event, message: replaced.get(event.message) ?? event.message } };
}

function noteNewMessages(before: readonly Effect[], after: readonly Effect[], replaced: Map<Message, Message>): void {
  for (const [index, old] of before.entries()) {
    const now = after[index];
    if (old.type === 'send' && now?.type === 'send' && old.to === now.to && old.message.type === now.message.type)
      replaced.set(old.message, now.message);
  }
}
