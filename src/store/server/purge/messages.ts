/**
 * The messages between a purge's coordinator and the members. Their field names are the wire format, and cannot be
 * renamed.
 */
import { count, oneOf, record, text, union } from '../../../kernel/data/schema.ts';
import type { Message } from '../../../kernel/process.ts';

/** The address name for purge messages. It belongs to no process. */
export const PURGE = 'purge';

/** `coordinator.ts` describes the steps. */
export interface Step {
  readonly type: 'check' | 'upload' | 'sweep' | 'clean';
  /** Identifies the purge. */
  readonly id: string;
  /** The last revision to erase. */
  readonly revision: number;
  /** A slot of the core's log that the member must have executed. */
  readonly slot: number;
}

/** A member's step is not done yet. */
export interface Pending {
  readonly type: 'pending';
  /** Message fragment that follows "no progress while …". */
  readonly activity: string;
  /** A marker that changes whenever the step makes progress. */
  readonly progress: string;
}

export type StepState = Pending | { readonly type: 'done' } | { readonly type: 'failed'; readonly reason: string };

export const DONE: StepState = { type: 'done' };

export function pending(activity: string, progress: string | number = ''): Pending {
  return { type: 'pending', activity, progress: String(progress) };
}

export function failed(reason: string): StepState {
  return { type: 'failed', reason };
}

/** `requestId` is random, so that a reply from before a restart matches no request. */
export type PurgeMessage =
  | { readonly type: 'purgeRequest'; readonly requestId: string; readonly step: Step }
  | { readonly type: 'purgeReply'; readonly requestId: string; readonly state: StepState };

const stepV12 = record<Step>({
  type: ['type', oneOf('check', 'upload', 'sweep', 'clean')],
  id: ['id', text],
  revision: ['revision', count],
  slot: ['slot', count],
});

const stepStateV12 = union<StepState>({
  pending: { activity: ['activity', text], progress: ['progress', text] },
  done: {},
  failed: { reason: ['reason', text] },
});

const purgeMessageV12 = union<PurgeMessage>({
  purgeRequest: { requestId: ['requestId', text], step: ['step', stepV12] },
  purgeReply: { requestId: ['requestId', text], state: ['state', stepStateV12] },
});

export function isPurgeMessage(message: Message): message is PurgeMessage {
  return purgeMessageV12.check(message, 'ignore') === null;
}
