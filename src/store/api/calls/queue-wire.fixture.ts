import { NO_BYTES } from '../wire.ts';
import type { Completion, QueueAddress, ToDispatcher, WorkerHello } from './queue-messages.ts';

export const MAIL: QueueAddress = { namespace: NO_BYTES, prefix: 'queue/mail/' };

export const HELLO: WorkerHello = {
  name: 'w',
  revision: 2,
  concurrency: 3,
  attempts: 5,
  graceMs: 1_000,
  groupConcurrency: 1,
  rateLimit: undefined,
  running: [],
  hasLostLease: false,
  outageMs: 0,
  sentAtMs: 0,
};

export const COMPLETION: Completion = {
  id: 'a',
  token: 7,
  group: null,
  isNewer: false,
  isNamed: true,
  outcome: '{}',
  keepMs: 1_000,
};

export const PONG: ToDispatcher = { completions: [], freed: [], isPong: true, isClosing: false, sentAtMs: 0 };
