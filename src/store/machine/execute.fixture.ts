import { afterPrefix, MAX_KEY } from '../../kernel/storage/storage.ts';
import type { Outcome } from '../../replication/state-machine.ts';
import type { StoreRequest, StoreResponse } from '../api/command_pb.ts';
import type { StoreMachine } from './machine.ts';
import { INDEX } from './mvcc/index-nodes.ts';
import type { StoreResult, Unfinished } from './outcome.ts';
import { toCommand } from './validate.ts';

export const AT = { slot: 1, timeMs: 0, principal: '' };

/** Validates and executes a request, as a member does. An invalid request never reaches the machine. */
export function execute(machine: StoreMachine, request: StoreRequest): StoreResponse {
  const command = toCommand(request);
  return 'type' in command ? command : executeCommand(machine, command);
}

export function executeCommand(machine: StoreMachine, command: Uint8Array): StoreResponse {
  return whole(machine.answer(command, apply(machine, command)));
}

/** Executes all steps of a command, and calls `between` between them. */
export function apply(machine: StoreMachine, command: Uint8Array, between: () => void = () => {}): Outcome {
  for (;;) {
    const executed = machine.apply(command, AT);
    if (executed !== null) return executed.outcome;
    between();
  }
}

export function read(machine: StoreMachine, request: StoreRequest): StoreResponse {
  return whole(machine.read(request));
}

function whole(answer: StoreResult | Unfinished): StoreResponse {
  if (answer.type === 'answerGone' || answer.type === 'unfinished')
    throw new Error(`expected a complete response (got ${answer.type})`);
  return answer;
}

/**
 * Returns the whole storage except the index, which differs between replicas because each saves it at its own flushes.
 */
export function rowsExceptIndex({ versions: { storage } }: StoreMachine): (readonly [string, Uint8Array])[] {
  return [...storage.entries('', INDEX), ...storage.entries(afterPrefix(INDEX), MAX_KEY)];
}
