/** Describes the messages between a worker and the dispatcher on a member, for reports. Omits pings and the like. */
import { errorMessage } from '../../../kernel/realms.ts';
import { toByteString } from '../../api/byte-string.ts';
import { describeKey } from '../../api/calls/describe-key.ts';
import type { QueueAddress, ToDispatcher, ToWorker } from '../../api/calls/queue-messages.ts';
import { toKey } from '../../client/kv/bytes.ts';
import { contentOfFailure, contentOfText, OK } from './store-content.ts';
import type { Content } from './transfer.ts';

export function contentOfHello(queue: QueueAddress): Content {
  return contentOfText(`ask for jobs of ${describeQueue(queue)}`);
}

/** Describes the claim or completion of some jobs. */
export function contentOfJobs(
  verb: 'claim' | 'complete',
  queue: QueueAddress,
  jobs: readonly { readonly id: string }[],
): Content {
  const ids = jobs.map(({ id }) => JSON.stringify(id)).join(', ');
  return contentOfText(`${verb} ${jobs.length > 1 ? 'jobs' : 'job'} of ${describeQueue(queue)}: ${ids}`);
}

/**
 * A stream's calls that await a reply. A call is a message with completions, and the dispatcher's steps acknowledge
 * those in order.
 */
export class UnansweredCalls<Call> {
  /** One element per unacknowledged completion: its call if it is that call's last completion, and otherwise null. */
  readonly #calls: (Call | null)[] = [];

  add({ completions }: ToDispatcher, call: Call): void {
    for (const completion of completions) this.#calls.push(completion === completions.at(-1) ? call : null);
  }

  /** Removes and returns the calls that a message fully acknowledges, or all calls if the message ends the stream. */
  takeAnswered(message: ToWorker): Call[] {
    const count = message.type === 'step' ? message.completed : message.type === 'end' ? this.#calls.length : 0;
    return this.#calls.splice(0, count).filter((call) => call !== null);
  }
}

/** Describes the response that a dispatcher's message gives to the pending calls. */
export function contentOfAnswer(message: ToWorker): Content {
  if (message.type !== 'end') return OK;
  return contentOfFailure(message.error === null ? 'the dispatcher has ended the stream' : errorMessage(message.error));
}

/** Describes the jobs, cancellation or error that a message carries. Returns null if it carries none. */
export function contentOfNotice(queue: QueueAddress, message: ToWorker): Content | null {
  switch (message.type) {
    case 'step':
      return message.jobs.length === 0 ? null : contentOfJobs('claim', queue, message.jobs);
    case 'cancelled':
      return contentOfText(`a running job of ${describeQueue(queue)} was cancelled`);
    case 'error':
    case 'end':
      if (message.error === null) return null;
      return contentOfText(`the dispatcher of ${describeQueue(queue)} failed: ${errorMessage(message.error)}`);
    case 'ping':
    case 'closed':
      return null;
    default:
      return message satisfies never;
  }
}

function describeQueue({ namespace, prefix }: QueueAddress): string {
  return describeKey(toByteString(namespace) + toByteString(toKey(prefix)));
}
