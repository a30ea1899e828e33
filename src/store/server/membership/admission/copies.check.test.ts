// Slow: the quick run omits this file.
/** Checks which copies can join, and that the moves in docs/operations/in-service.md work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_WIDE } from '../../../../../test/support/seeds.ts';
import { describeResult, explore, type Properties } from '../../../../exports/check.ts';
import { admit } from './admit.ts';
import {
  copiesModel,
  type Event,
  type Implementation,
  intrusions,
  isCopy,
  listsCluster,
  type Node,
  peersOf,
  type Scenario,
  type State,
  WAYS_TO_START,
  type WayToStart,
} from './copies-model.fixture.ts';

function joins(matches: (copy: Node, member: Node) => boolean) {
  return (state: State) => intrusions(state).some(({ copy, member }) => matches(copy, member));
}

function never(happens: (state: State) => boolean) {
  return (state: State) => (happens(state) ? 'it has happened' : null);
}

const WAYS = Object.keys(WAYS_TO_START) as WayToStart[];

const SAFETY_WITHOUT_A_LIST = {
  noCopyStartedBesideItsOriginal: never(joins(({ facts }) => facts.originalAtFirstStart === 'running')),
  noCopyAfterItsRefusal: never(joins(({ facts }) => facts.wasRefused)),
  noOutdatedCopyAtAWitness: never(joins(({ facts }, member) => facts.witnesses[member.name])),
  noOriginalRefused: never(({ nodes }) => nodes.some((node) => !isCopy(node) && node.facts.wasRefused)),
};

const SAFETY = {
  ...SAFETY_WITHOUT_A_LIST,
  noCopyUnlessItsOriginalLeft: never(joins((copy, { facts }) => !facts.sawLeave[copy.name])),
};

function check(scenario: Scenario, properties: Properties<State, Event>) {
  const model = { ...copiesModel(scenario), properties };
  const result = explore(model);
  return { ...result, report: describeResult(model, result) };
}

function assertHolds(scenario: Scenario, { invariants, goals = {} }: Properties<State, Event>): number {
  const safety = scenario.way === undefined || listsCluster(scenario.way) ? SAFETY : SAFETY_WITHOUT_A_LIST;
  const { verdict, states, report } = check(scenario, { invariants: { ...safety, ...invariants }, goals });
  assert.equal(verdict, 'holds', report);
  return states;
}

/** A copy is hot or cold, depending on whether it is taken before its original stops. */
const SCENARIOS = {
  'a copy that a supervisor restarts': {
    events: ['copy a', 'write a b', 'kill a', 'close a', 'start a', 'kill b', "start a'", "start a'", 'start b'],
    wide: ['write a c', 'start a', 'close c', 'start c'],
  },
  'a copy that reaches nobody at first': {
    events: [
      'copy a',
      'write a b',
      'disconnect a b',
      'kill a',
      "startIsolated a'",
      "startIsolated a'",
      "kill a'",
      "kill a'",
      "start a'",
    ],
    wide: ['startIsolated a', 'close a', 'kill b', 'start b'],
  },
  'copies of a majority': {
    events: ['copy a', 'copy b', 'kill a', 'close b', 'kill c', "start a'", "start b'", 'start c', 'start a'],
    wide: ['start b', "write a' b'", "announce a'"],
  },
  'a copy of a member that moves': {
    events: ['copy a', 'close a', 'move a', 'announce a', 'kill a', "start a'"],
    wide: ['close b', 'move b', 'announce b', 'write a c', "start a'"],
  },
} satisfies Record<string, { events: Event[]; wide: Event[] }>;

for (const [name, { events, wide }] of Object.entries(SCENARIOS)) {
  test(`a copied directory joins only if it is indistinguishable from a move, for ${name}`, (t) => {
    const goals = { aCopyJoins: joins(() => true) };
    t.diagnostic(`${assertHolds({ events: IS_WIDE ? [...events, ...wide] : events }, { goals })} states`);
  });
}

const FEW_EVENTS: Event[] = ['copy a', 'write a b', 'close a', 'kill a', 'start a', "start a'", "start a'"];

for (const way of WAYS) {
  test(`under ${way}, a copied directory does not evict an original member that it can reach`, () => {
    const all = IS_WIDE ? Object.values(SCENARIOS).map(({ events }) => events) : [FEW_EVENTS];
    for (const events of all) assertHolds({ events, way }, { goals: { aCopyJoins: joins(() => true) } });
  });
}

/** The bug in 0.6: only a member with a list of the cluster's addresses probed for its original. */
function probeOnlyWithAList(own, peer, remembered) {
  const { kind, cluster, joins } = own.options;
  const hasList = kind?.type === 'instance' || (cluster !== null && joins === undefined);
  return peer.type === 'probes' && !hasList ? { type: 'proceed' } : admit(own, peer, remembered);
}

test('if only members with a list of addresses probe, the checker finds a copy that evicts its running original', () => {
  const invariants = { noCopyStartedBesideItsOriginal: SAFETY.noCopyStartedBesideItsOriginal };
  const mutant = { admit: probeOnlyWithAList };
  const faulty = WAYS.filter((way) => check({ events: FEW_EVENTS, way, mutant }, { invariants }).violations.length > 0);
  assert.deepEqual(faulty, ['serve --peer', 'serve --join', 'coterie etcd']);
});

function forgetting(refusal: string) {
  return (own, peer, remembered) =>
    admit(own, peer, { ...remembered, refusals: { ...remembered.refusals, [refusal]: null } });
}

function withGreeting(peer, fields) {
  return peer.type === 'handshake' ? { ...peer, greeting: { ...peer.greeting, ...fields } } : peer;
}

/** Most mutants hide one fact from the real `admit`. */
const WITHOUT = {
  'duplicate probe': { admit: (own, peer, remembered) => admit({ ...own, isNew: true }, peer, remembered) },
  'duplicate file': { admit: forgetting('duplicate') },
  'lost-data file': { admit: forgetting('lostData') },
  'check for lost data': {
    admit(own, peer, remembered) {
      const recordOf = (node) => ({ ...remembered.recordOf(node), lastSeen: null });
      return admit(own, withGreeting(peer, { lastSeen: null }), { ...remembered, recordOf });
    },
  },
  'incarnation archive': { admit: (own, peer, remembered) => admit({ ...own, archive: undefined }, peer, remembered) },
  'check of unlisted callers': {
    admit: (own, peer, remembered) => admit(own, withGreeting(peer, { unlistedCaller: undefined }), remembered),
  },
  'closing batch': { logsClosingBatch: false },
  'confirmation of handshakes': { confirmsHandshakes: false },
} satisfies Record<string, Partial<Implementation>>;

const MUTANTS: [keyof typeof WITHOUT, keyof typeof SCENARIOS, keyof typeof SAFETY][] = [
  ['duplicate probe', 'a copy that a supervisor restarts', 'noCopyStartedBesideItsOriginal'],
  ['duplicate file', 'a copy that a supervisor restarts', 'noCopyStartedBesideItsOriginal'],
  ['check for lost data', 'a copy that a supervisor restarts', 'noOutdatedCopyAtAWitness'],
  ['lost-data file', 'a copy that a supervisor restarts', 'noCopyAfterItsRefusal'],
  ['closing batch', 'a copy that a supervisor restarts', 'noOutdatedCopyAtAWitness'],
  ['confirmation of handshakes', 'a copy that a supervisor restarts', 'noOriginalRefused'],
  ['incarnation archive', 'a copy that reaches nobody at first', 'noOutdatedCopyAtAWitness'],
  ['check of unlisted callers', 'copies of a majority', 'noCopyUnlessItsOriginalLeft'],
];

for (const [without, scenario, invariant] of MUTANTS) {
  test(`without the ${without}, the checker finds a counterexample`, () => {
    const { events } = SCENARIOS[scenario];
    const { violations, report } = check(
      { events, mutant: WITHOUT[without] },
      { invariants: { [invariant]: SAFETY[invariant] } },
    );
    assert.equal(violations[0]?.type, 'invariant', report);
  });
}

const REMAINING: Record<string, Event[]> = {
  'a cold copy that first starts while its original is down': ['close a', 'copy a', "start a'"],
  'a hot copy of an idle member that is then killed': ['copy a', 'kill a', "start a'"],
  'an outdated copy whose only witness is down': ['copy a', 'write a b', 'kill a', 'kill b', "start a'"],
  'a copy that could not reach its running original': ['copy a', "startIsolated a'", 'disconnect a b'],
  'a copy from before its original announced a new address': ['close a', 'move a', 'copy a', "start a'", 'kill a'],
};

for (const [name, events] of Object.entries(REMAINING)) {
  test(`known limit: ${name} is accepted as a moved member`, () => {
    assertHolds({ events, isOrdered: true }, { goals: { aCopyJoins: joins(() => true) } });
  });
}

test('known limit: without an address list, a copy that could not reach its running original evicts it', () => {
  const events: Event[] = ['copy a', "startIsolated a'"];
  assertHolds({ events, isOrdered: true, way: 'serve --peer' }, { goals: { aCopyJoins: joins(() => true) } });
});

const ALL = ['a', 'b', 'c'] as const;
const forAll = (...types: ('close' | 'kill' | 'move' | 'start' | 'announce')[]) =>
  ALL.flatMap((name) => types.map((type): Event => `${type} ${name}`));

const MOVES: Record<string, Event[]> = {
  together: [...forAll('close'), ...forAll('move')],
  'together, and back': [
    ...forAll('close'),
    ...forAll('move'),
    ...forAll('announce'),
    ...forAll('close'),
    ...forAll('start'),
  ],
  'one at a time, and back': [...forAll('close', 'move', 'announce'), ...forAll('close', 'start', 'announce')],
  'one at a time, after a kill': forAll('kill', 'move', 'announce'),
  'one at a time, with a rollback of each step': forAll(
    'close',
    'move',
    'announce',
    'close',
    'start',
    'announce',
    'close',
    'move',
    'announce',
  ),
};

function isSplit(state: State): boolean {
  const running = state.nodes.filter(({ site }) => site !== null);
  return running.some((node) => peersOf(node, state).length < running.length - 1);
}

const isComplete = (state: State) => state.eventsLeft.length === 0;

for (const [name, events] of Object.entries(MOVES)) {
  test(`all running members stay connected when they move ${name}`, () => {
    assertHolds({ events, isOrdered: true }, { invariants: { connected: never(isSplit) }, goals: { isComplete } });
  });
}

for (const way of WAYS) {
  test(`under ${way}, members restart and then move, one at a time`, () => {
    const events = [...forAll('kill', 'start'), ...forAll('close', 'move', 'announce')];
    assertHolds({ events, isOrdered: true, way }, { invariants: { connected: never(isSplit) }, goals: { isComplete } });
  });
}

test('members that stop and move in any order are eventually connected', () => {
  const connected = never((state) => isComplete(state) && isSplit(state));
  assertHolds({ events: forAll('close', 'move') }, { invariants: { connected }, goals: { isComplete } });
});
