/**
 * The form of a valid message. A faulty replica can leave out a signature, pick a view between two whole numbers, or
 * put a signed message of another type into a proof, so a replica checks the form before it reads any field.
 */

import type { Address } from '../../kernel/address.ts';
import {
  count,
  type Fields,
  flag,
  list,
  nullable,
  oneOf,
  optional,
  record,
  scalar,
  text,
  union,
  type Variants,
} from '../../kernel/data/schema.ts';
import type {
  Checkpoint,
  Message,
  PrePrepare,
  PreparedCertificate,
  Request,
  Signed,
  StableCheckpoint,
  ViewChange,
  Vote,
} from './messages.ts';

type Body<Type extends Message['type']> = Variants<Message>[Type];

const address = scalar<Address>('an address', (value) => typeof value === 'string');
const signed: Fields<Signed> = { from: ['from', address], signature: ['signature', text] };

const request = record<Request>({
  client: ['client', address],
  number: ['number', count],
  text: ['text', text],
  signature: ['signature', optional(text)],
});

const prePrepareBody: Body<'pre-prepare'> = {
  ...signed,
  view: ['view', count],
  sequence: ['sequence', count],
  request: ['request', nullable(request)],
};
const checkpointBody: Body<'checkpoint'> = { ...signed, sequence: ['sequence', count], digest: ['digest', text] };
const voteBody: Body<'prepare'> = { ...checkpointBody, view: ['view', count] };

const prePrepare = union<PrePrepare>({ 'pre-prepare': prePrepareBody });

const certificate = record<PreparedCertificate>({
  type: ['type', oneOf('prepared')],
  prePrepare: ['prePrepare', prePrepare],
  prepares: ['prepares', list(record<Vote>({ ...voteBody, type: ['type', oneOf<Vote['type']>('prepare')] }))],
});

const stableBody: Body<'stable-checkpoint'> = {
  state: ['state', list(text)],
  proof: ['proof', list(union<Checkpoint>({ checkpoint: checkpointBody }))],
};

const viewChangeBody: Body<'view-change'> = {
  ...signed,
  view: ['view', count],
  stable: ['stable', union<StableCheckpoint>({ 'stable-checkpoint': stableBody })],
  certificates: ['certificates', list(certificate)],
};

const schema = union<Message>({
  request: { request: ['request', request] },
  'pre-prepare': prePrepareBody,
  prepare: voteBody,
  commit: voteBody,
  reply: { view: ['view', count], number: ['number', count], result: ['result', text] },
  checkpoint: checkpointBody,
  'stable-checkpoint': stableBody,
  'view-change': viewChangeBody,
  'new-view': {
    ...signed,
    view: ['view', count],
    viewChanges: ['viewChanges', list(union<ViewChange>({ 'view-change': viewChangeBody }))],
    prePrepares: ['prePrepares', list(prePrepare)],
  },
  status: {
    view: ['view', count],
    isChanging: ['isChanging', flag],
    lowWatermark: ['lowWatermark', count],
    committed: ['committed', list(count)],
    wantsStatus: ['wantsStatus', flag],
  },
});

export function isWellFormed(message: Message): boolean {
  return schema.check(message, 'refuse') === null;
}
