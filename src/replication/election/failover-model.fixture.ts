import { Hasher, type Model } from '../../exports/check.ts';

// A timed model of failover: three acceptors, three terms, one write. The rules are numbered as in docs/internals/replication.md.
//
// Time passes in ticks of true time, with clocks at their worst: a holder's as slow as allowed and all others as fast, so that
// its lease lasts exactly as long as the grants. A prepare takes any time. Heartbeats and promises take none, as a delay
// would only make a grant or a wait end later. To keep it small, one candidate stands at a time, heartbeats and proposals
// reach a quorum or nobody, and one acceptor restarts, just before it promises.
//
// Any leader may waive its lease. It then reads only at a moment at which a quorum would acknowledge it.

export const MISTAKES = [
  '1: the wait is counted from the prepare',
  '1: the last report counts, not the largest',
  '2: a new value is revealed during the wait',
  '2: a value found in phase 1 is revealed during the wait',
  '3: a heartbeat below the promise is acknowledged',
  '4: a restarted acceptor reports the short lease',
  '5: a shorter grant replaces a longer one',
  '6: a grant does not count against its holder',
  '7: a leader hands over during its wait',
  '8: a leader reads before it has executed what it found',
  '8: a leader reads without a lease',
  '9: a leader relies on the lease that it has waived',
  '9: a waiver ends earlier grants',
  '9: a leader that waives its lease does not wait',
] as const;
type Mistake = (typeof MISTAKES)[number] | null;

/** The first leader asks for the long lease, and later ones for the short one. */
const [LONG, SHORT] = [2, 1];
const TERMS = 3;
const QUORUM = 2;
const QUORUMS = [
  [0, 1],
  [0, 2],
  [1, 2],
];

interface Acceptor {
  readonly promised: number;
  readonly granted: number;
  readonly left: number;
  readonly voted: boolean;
}

interface Term {
  readonly ballot: number;
  readonly released: number;
  readonly promises: number;
  /** Whether time has passed since the prepare was sent. Tracked only for the injected mistake that depends on it. */
  readonly isLate: boolean;
  readonly wait: number;
  readonly lease: number;
  readonly waives: boolean;
  readonly found: boolean;
  readonly write: 'open' | 'voted' | 'executed';
}

interface State {
  readonly acceptors: readonly Acceptor[];
  /**
   * The terms of all candidates and leaders. A leader never learns that it was replaced, and a crash is modelled as
   * taking no more steps.
   */
  readonly terms: readonly Term[];
  readonly ballot: number;
  readonly isRevealed: boolean;
  readonly hasRestarted: boolean;
}

const NEW: Term = {
  ballot: 1,
  released: 0,
  promises: 0,
  isLate: false,
  wait: 0,
  lease: 0,
  waives: false,
  found: false,
  write: 'open',
};

function* successors(state: State, mistake: Mistake): Generator<State> {
  yield tick(state, mistake === '1: the wait is counted from the prepare');
  if (state.ballot < TERMS) yield* stand(state, 0, mistake);
  const left = mistake === '4: a restarted acceptor reports the short lease' ? SHORT : LONG;
  for (const term of state.terms) {
    if (term.promises === QUORUM) yield* lead(state, term, mistake);
    for (const each of state.acceptors) {
      if (term.promises === QUORUM || each.promised >= term.ballot) continue;
      const restarted = { ...each, granted: each.promised, left };
      const acceptors = state.acceptors.map((other) => (other === each ? restarted : other));
      yield promise(state, term, each, mistake);
      if (!state.hasRestarted) yield promise({ ...state, acceptors, hasRestarted: true }, term, restarted, mistake);
    }
  }
}

function tick(state: State, notesDelay: boolean): State {
  const less = (ticks: number) => Math.max(0, ticks - 1);
  const terms = state.terms.map((term) => ({
    ...term,
    isLate: notesDelay && term.promises < QUORUM,
    wait: less(term.wait),
    lease: less(term.lease),
  }));
  return at({ ...state, terms }, state.acceptors, ({ left }) => ({ left: less(left) }));
}

/**
 * Returns the choices for waiving the lease. Mistakes in rules other than 9 need no waiver, which keeps their state
 * spaces small.
 */
function waiverChoices(mistake: Mistake): boolean[] {
  return mistake === null || mistake.startsWith('9') ? [false, true] : [false];
}

function stand(state: State, released: number, mistake: Mistake): State[] {
  const ballot = state.ballot + 1;
  return waiverChoices(mistake).map((waives) => ({
    ...state,
    ballot,
    terms: [
      ...state.terms.filter((term) => term.promises === QUORUM && term.ballot !== released),
      { ...NEW, ballot, released, waives },
    ],
  }));
}

/** Models an acceptor's promise to a candidate. Terms 2 and 3 belong to the same node. */
function promise(state: State, term: Term, acceptor: Acceptor, mistake: Mistake): State {
  const isExempt = mistake === '6: a grant does not count against its holder' && acceptor.granted === 2;
  const isHasty = term.waives && mistake === '9: a leader that waives its lease does not wait';
  const reported = isExempt || isHasty || acceptor.granted <= term.released ? 0 : acceptor.left;
  const left = term.isLate ? reported - 1 : reported;
  const wait = mistake === '1: the last report counts, not the largest' ? left : Math.max(term.wait, left);
  const promises = term.promises + 1;
  const forgotten = promises === QUORUM ? { isLate: false, released: 0 } : {};
  const after = within(state, term, { promises, wait, found: term.found || acceptor.voted, ...forgotten });
  return at(after, [acceptor], () => ({ promised: term.ballot }));
}

function* lead(state: State, term: Term, mistake: Mistake): Generator<State> {
  for (const indexes of QUORUMS) {
    const group = state.acceptors.filter((_, index) => indexes.includes(index));
    const isHeeded = group.every(({ promised }) => promised <= term.ballot);
    if (isHeeded || mistake === '3: a heartbeat below the promise is acknowledged')
      yield heartbeat(state, term, group, mistake);
    if (isHeeded && term.write === 'open')
      yield at(within(state, term, { write: 'voted' }), group, () => ({ promised: term.ballot, voted: true }));
  }
  const mayAct = (hasty: Mistake) => term.wait === 0 || mistake === hasty;
  if (
    term.write === 'voted' &&
    mayAct(`2: a ${term.found ? 'value found in phase 1' : 'new value'} is revealed during the wait`)
  )
    yield { ...within(state, term, { write: 'executed', found: false }), isRevealed: true };
  if (state.ballot < TERMS && mayAct('7: a leader hands over during its wait'))
    yield* stand(state, term.ballot, mistake);
}

function heartbeat(state: State, term: Term, group: readonly Acceptor[], mistake: Mistake): State {
  const lease = term.ballot === 1 ? LONG : SHORT;
  const isRelied = !term.waives || mistake === '9: a leader relies on the lease that it has waived';
  return at(within(state, term, { lease: isRelied ? lease : 0 }), group, ({ promised, granted, left }) => {
    const endsEarlier =
      (term.wait === 0 && granted < term.ballot) ||
      mistake === (term.waives ? '9: a waiver ends earlier grants' : '5: a shorter grant replaces a longer one');
    const earlier = endsEarlier ? 0 : left;
    const grant = term.waives ? { left: earlier } : { granted: term.ballot, left: Math.max(earlier, lease) };
    return { promised: Math.max(promised, term.ballot), ...grant };
  });
}

function reads({ acceptors }: State, { ballot, promises, wait, lease, found }: Term, mistake: Mistake): boolean {
  const isConfirmed = acceptors.filter(({ promised }) => promised <= ballot).length >= QUORUM;
  const isLeased = lease > 0 || mistake === '8: a leader reads without a lease';
  const isCurrent = !found || mistake === '8: a leader reads before it has executed what it found';
  return promises === QUORUM && wait === 0 && (isLeased || isConfirmed) && isCurrent;
}

function within(state: State, term: Term, change: Partial<Term>): State {
  return { ...state, terms: state.terms.map((each) => (each === term ? { ...term, ...change } : each)) };
}

/**
 * Applies `change` to the acceptors in `group`. Acceptors are interchangeable, so they are kept sorted (symmetry
 * reduction).
 */
function at(state: State, group: readonly Acceptor[], change: (acceptor: Acceptor) => Partial<Acceptor>): State {
  const acceptors = state.acceptors
    .map((each) => (group.includes(each) ? { ...each, ...change(each) } : each))
    .map((each) => (each.left === 0 ? { ...each, granted: 0 } : each));
  return { ...state, acceptors: acceptors.sort((a, b) => numberOf(a) - numberOf(b)) };
}

function numberOf({ promised, granted, left, voted }: Acceptor): number {
  return ((promised * 4 + granted) * 4 + left) * 2 + Number(voted);
}

export function failover(mistake: Mistake): Model<State, State> {
  const acceptors = Array.from({ length: 3 }, () => ({ promised: 1, granted: 0, left: 0, voted: false }));
  const hasher = new Hasher();
  const readers = (state: State) => state.terms.filter((term) => reads(state, term, mistake));
  return {
    initial: () =>
      waiverChoices(mistake).map((waives) => ({
        acceptors,
        terms: [{ ...NEW, promises: QUORUM, waives }],
        ballot: 1,
        isRevealed: false,
        hasRestarted: false,
      })),
    actions: (state) => [...successors(state, mistake)],
    next: (_, after) => after,
    fingerprint: ({ acceptors, terms, ballot, isRevealed, hasRestarted }, into) => {
      hasher
        .reset()
        .words([ballot, Number(isRevealed), Number(hasRestarted)])
        .words(acceptors.map(numberOf));
      for (const { ballot, released, promises, isLate, wait, lease, waives, found, write } of terms)
        hasher
          .words([ballot, released, promises, Number(isLate), wait, lease, Number(waives), Number(found)])
          .text(write);
      hasher.finish(into);
    },
    properties: {
      invariants: {
        noStaleRead: (state) =>
          state.isRevealed && readers(state).some(({ write }) => write !== 'executed')
            ? 'a read misses the write'
            : null,
      },
      goals: {
        replicatesDuringTheOldLease: (state) =>
          readers(state).length > 0 && state.terms.some(({ wait, write }) => wait > 0 && write === 'voted'),
        theLastLeaderReads: (state) => state.isRevealed && readers(state).some(({ ballot }) => ballot === TERMS),
      },
    },
  };
}
