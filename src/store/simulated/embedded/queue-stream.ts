/** A worker's stream to a dispatcher of its own instance. A real instance runs that dispatcher in its member's thread. */
import type { QueueAddress, QueueStream, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import type { Clock } from '../../client/kv/clock.ts';
import type { QueueHost } from '../../server/queues/queue-host.ts';
import type { SendType } from '../faults/aimed.ts';
import { AIMED_DELAY_MS } from '../faults/plan.ts';
import {
  contentOfAnswer,
  contentOfHello,
  contentOfJobs,
  contentOfNotice,
  UnansweredCalls,
} from '../report/queue-content.ts';
import { OK } from '../report/store-content.ts';
import type { Content } from '../report/transfer.ts';

export interface Instance {
  readonly host: QueueHost;
  readonly clock: Clock;
  /** Records a request in the trace, and returns the function that records its response. */
  recordRequest(content: Content): (response: Content) => void;
  recordMessage(content: Content): void;
  /** Counts a send, and returns whether it triggers a fault. See `FaultPlan.onSend`. */
  onSend(type: SendType): boolean;
}

export function openInstanceStream(
  instance: Instance,
  queue: QueueAddress,
  hello: WorkerHello,
  onMessage: (message: ToWorker) => void,
): QueueStream {
  const unanswered = new UnansweredCalls<(response: Content) => void>();
  let isOpen = true;
  let received = Promise.resolve();

  const receive = async (message: ToWorker): Promise<void> => {
    if (!isOpen) return;
    for (const respond of unanswered.takeAnswered(message)) respond(contentOfAnswer(message));
    const notice = contentOfNotice(queue, message);
    if (notice !== null) instance.recordMessage(notice);
    // Delay the message, so that a fault aimed at this commit is injected before the program can act on the result.
    if (message.type === 'step' && instance.onSend('commit')) await instance.clock.wait(2 * AIMED_DELAY_MS);
    if (!isOpen) return;
    if (message.type === 'end') close();
    onMessage(message);
  };
  const close = (): void => {
    if (isOpen) attached.close();
    isOpen = false;
  };

  instance.recordRequest(contentOfHello(queue))(OK);
  const attached = instance.host.attach(queue, hello, {
    isLocal: false,
    send: (message) => {
      received = received.then(() => receive(message));
    },
  });
  return {
    send: (message) => {
      if (!isOpen) return;
      if (message.completions.length > 0) {
        unanswered.add(message, instance.recordRequest(contentOfJobs('complete', queue, message.completions)));
        instance.onSend('write');
      }
      attached.send(message);
    },
    close,
  };
}
