/**
 * Runs without a flaw, as one process receives them. They use every type of message and every kind of proof, which
 * would take the model checker far too many states to reach with four real replicas. `Forger` adds the flaws.
 */
import { type Address, address } from '../../kernel/address.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import {
  type Checkpoint,
  digestOf,
  INITIAL_CHECKPOINT,
  type Message,
  type NewView,
  type PrePrepare,
  type PreparedCertificate,
  type Request,
  type StableCheckpoint,
  sign,
  signRequest,
  type ViewChange,
  type Vote,
} from './messages.ts';

export interface Delivery {
  readonly from: Address;
  readonly message: Message;
}

export interface Script {
  readonly receiver: Address;
  readonly deliveries: readonly Delivery[];
  /** Messages of the same run that go to others. */
  readonly overheard: readonly Message[];
}

export const primaryOf = (view: number): string => 'abcd'.charAt(view % 4);

export function prePrepare(
  view: number,
  sequence: number,
  request: Request | null,
  from: string = primaryOf(view),
): PrePrepare {
  return sign(address(from), { type: 'pre-prepare', view, sequence, request });
}

export function vote(type: Vote['type'], from: string, { view, sequence, request }: PrePrepare): Vote {
  return sign(address(from), { type, view, sequence, digest: digestOf(request) });
}

export function certificate(proposal: PrePrepare): PreparedCertificate {
  const backups = [...'abcd'].filter((name) => name !== proposal.from).slice(0, 2);
  return { type: 'prepared', prePrepare: proposal, prepares: backups.map((from) => vote('prepare', from, proposal)) };
}

export function viewChange(
  view: number,
  from: string,
  certificates: readonly PreparedCertificate[] = [],
  stable: StableCheckpoint = INITIAL_CHECKPOINT,
): ViewChange {
  return sign(address(from), { type: 'view-change', view, stable, certificates });
}

function newView(view: number, viewChanges: readonly ViewChange[], prePrepares: readonly PrePrepare[]): NewView {
  return sign(address(primaryOf(view)), { type: 'new-view', view, viewChanges, prePrepares });
}

const request = (client: string, number: number, text: string): Request =>
  signRequest({ client: address(client), number, text });

const [TEA, MILK] = [request('ann', 1, 'tea'), request('ann', 2, 'milk')];
const [GIN, RUM] = [request('bob', 1, 'gin'), request('bob', 2, 'rum')];

/** What the replicas execute. */
const STATE = [TEA, null, null, GIN, MILK, RUM].map(digestOf);

function checkpoint(from: string, sequence: number): Checkpoint {
  return sign(address(from), { type: 'checkpoint', sequence, digest: hashHex(STATE.slice(0, sequence)) });
}

function stableAt(sequence: number): StableCheckpoint {
  const proof = [...'abc'].map((from) => checkpoint(from, sequence));
  return { type: 'stable-checkpoint', state: STATE.slice(0, sequence), proof };
}

/** The votes that a replica needs besides its own, to prepare and to commit. */
function votesFor(proposal: PrePrepare, backups: string): Vote[] {
  return [
    ...[...backups].map((from) => vote('prepare', from, proposal)),
    ...[...'ab'].map((from) => vote('commit', from, proposal)),
  ];
}

const [tea, teaAgain] = [prePrepare(0, 1, TEA), prePrepare(0, 2, TEA)];
const [lostMilk, gin] = [prePrepare(0, 3, MILK), prePrepare(0, 4, GIN)];
const [gap, gapAgain, milk] = [prePrepare(1, 3, null), prePrepare(2, 3, null), prePrepare(2, 5, MILK)];
/** A certificate may have more prepares than it needs. */
const unanimous = { ...certificate(gin), prepares: [...'bcd'].map((from) => vote('prepare', from, gin)) };
const changesTo1 = [viewChange(1, 'a', [unanimous], stableAt(2)), viewChange(1, 'b'), viewChange(1, 'c')];
const changesTo2 = [lostMilk, gap, lostMilk].map((proposal, index) =>
  viewChange(2, 'abc'.charAt(index), [certificate(proposal)], index === 1 ? stableAt(2) : INITIAL_CHECKPOINT),
);

const TO_REPLICA: readonly Message[] = [
  // View 0. The primary orders one request twice, and a checkpoint becomes stable. Only d prepares the third request.
  { type: 'request', request: TEA },
  tea,
  ...votesFor(tea, 'b'),
  ...votesFor(teaAgain, 'c'),
  teaAgain,
  checkpoint('a', 2),
  checkpoint('b', 2),
  lostMilk,
  vote('prepare', 'b', lostMilk),
  gin,
  // View 1 fills a gap with the null request.
  ...changesTo1.slice(0, 2),
  newView(1, changesTo1, [gap, prePrepare(1, 4, GIN)]),
  ...votesFor(gap, 'c'),
  // View 2 begins without d, and has certificates from two views to choose from. Then d catches up by state transfer.
  newView(2, changesTo2, [gapAgain]),
  vote('prepare', 'a', gapAgain),
  stableAt(4),
  milk,
  // In view 3, d is the primary.
  viewChange(3, 'a', [certificate(gapAgain)]),
  viewChange(3, 'b', [certificate(milk)], stableAt(4)),
  ...votesFor(prePrepare(3, 5, MILK), 'ab'),
  { type: 'request', request: RUM },
  { type: 'status', view: 2, isChanging: false, lowWatermark: 2, committed: [3], wantsStatus: true },
  // View 4 has nothing to propose again, and begins at a checkpoint that d lacks.
  newView(4, [viewChange(4, 'a'), viewChange(4, 'b', [], stableAt(6)), viewChange(4, 'c')], []),
];

function senderOf(message: Message): Address {
  if (message.type === 'request') return message.request.client;
  return 'from' in message ? message.from : address('b');
}

export const REPLICA_SCRIPT: Script = {
  receiver: address('d'),
  deliveries: TO_REPLICA.map((message) => ({ from: senderOf(message), message })),
  overheard: [vote('prepare', 'd', tea), vote('commit', 'd', tea), checkpoint('d', 2), vote('commit', 'c', lostMilk)],
};

/** In different orders, these make a checkpoint stable in view 0, during a view change and in view 1, below two requests. */
export const AROUND_CHECKPOINT: readonly Delivery[] = [
  stableAt(2),
  lostMilk,
  vote('prepare', 'b', lostMilk),
  gin,
  vote('prepare', 'c', gin),
  newView(1, [viewChange(1, 'a', [certificate(tea)]), viewChange(1, 'b'), viewChange(1, 'c')], [prePrepare(1, 1, TEA)]),
  prePrepare(1, 3, MILK),
].map((message) => ({ from: senderOf(message), message }));

/** Two replicas ask for different views, while a state transfer executes a waiting request. */
export const AROUND_VIEW_CHANGE: readonly Delivery[] = [
  { type: 'request', request: TEA } as const,
  viewChange(1, 'a'),
  viewChange(2, 'a'),
  viewChange(4, 'b'),
  stableAt(2),
].map((message) => ({ from: senderOf(message), message }));

/** Starts a view that has nothing to propose again. */
export function emptyView(view: number): Delivery {
  const message = newView(
    view,
    [...'abc'].map((from) => viewChange(view, from)),
    [],
  );
  return { from: message.from, message };
}

export const REQUEST: Delivery = { from: TEA.client, message: { type: 'request', request: TEA } };

function reply(from: string, view: number, number: number, sequence: number): Delivery {
  return { from: address(from), message: { type: 'reply', view, number, result: STATE.slice(0, sequence).join(', ') } };
}

/** The replies to ann's two requests. Two of the replies to the first request are late. */
export const CLIENT_SCRIPT: Script = {
  receiver: address('ann'),
  deliveries: [...[...'abcd'].map((from) => reply(from, 0, 1, 1)), ...[...'ab'].map((from) => reply(from, 3, 2, 5))],
  overheard: [],
};
