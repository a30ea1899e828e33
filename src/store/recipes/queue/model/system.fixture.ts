/**
 * The actors of the queue's model, and the faults between them and the store.
 *
 * An actor reads and prepares a transaction in one step, and sends it in another. The request then gets its reply, or
 * loses the reply, or is late: its sender gives up, and it reaches the store at any later time or never. A lease may
 * expire at any time, and its worker goes on until it restarts under a new name, which also models a crash.
 */
import * as queue from './protocol.fixture.ts';
import {
  commit,
  describeTxn,
  EMPTY_STORE,
  expire,
  isDoomed,
  keysBelow,
  type ModelStore,
  oldestFirst,
  revisionOf,
  type Txn,
} from './store.fixture.ts';

export interface Scenario extends queue.Protocol {
  /** The calls of each client, in order, such as `add a`, `cancel a` or `end drain`. An id is one letter, and `add a u` is one transaction. */
  readonly clients: readonly (readonly string[])[];
  readonly workers: number;
  /** Number of jobs that a worker runs at once. */
  readonly concurrency: number;
  /** Maximum number of lost replies and late requests in a run. */
  readonly timeouts: number;
  /** Maximum number of leases that expire in a run. */
  readonly expiries: number;
  /** Whether the job for the next claim is read beside a claim, and which of the two the store executes first. */
  readonly hints?: 'claimFirst' | 'readFirst';
  /** Whether a worker may also claim from the copy of its watch, which catches up at any time or never. */
  readonly watches?: boolean;
}

interface RunningJob extends queue.Claim {
  /** Whether an earlier completion has an unknown outcome. */
  readonly isRepeated: boolean;
}

/** What the worker's loop does next. */
type Loop =
  | { readonly type: 'idle' | 'fence' | 'readActive' }
  | { readonly type: 'start'; readonly claims: readonly queue.Claim[] }
  | { readonly type: 'claim'; readonly txn: Txn; readonly key: string; readonly passesUrgent: boolean }
  | { readonly type: 'move'; readonly txn: Txn };

interface Worker {
  /** Also the name of its lease. */
  readonly name: string;
  /** The revision of the worker's key, as the worker knows it. */
  readonly registered: number;
  readonly loop: Loop;
  readonly hint?: { readonly txn: Txn; readonly key: string } | undefined;
  /** The waiting jobs as the watch last showed them, less those that the worker has claimed since. */
  readonly copy?: ModelStore | undefined;
  readonly running: readonly RunningJob[];
}

interface Client {
  /** Number of calls that have returned. */
  readonly calls: number;
  readonly cancellation: Txn | null;
}

export interface State {
  readonly store: ModelStore;
  readonly workers: readonly Worker[];
  readonly clients: readonly Client[];
  readonly late: readonly Txn[];
  readonly timeouts: number;
  /** The rest is history, which only properties read. The jobs, in the order in which their additions committed. */
  readonly added: readonly string[];
  /** `JOB WORKER` for each start of a handler. */
  readonly starts: readonly string[];
  /** `JOB WORKER REPORT` for each call of `done()` that has returned. */
  readonly reports: readonly string[];
  /** A job that was claimed ahead of the urgent one, although that was waiting when the claim was sent. */
  readonly overtook?: string;
  /** A job that was failed after a reported outage, or run again after a crash. */
  readonly misjudged?: string;
}

export interface Step {
  readonly name: string;
  /** The actor that must eventually take one of its steps, or null for a fault. */
  readonly actor: string | null;
  readonly take: () => State;
}

type Outcome = 'committed' | 'refused' | 'unknown';

const IDLE: Loop = { type: 'idle' };

export function initialState({ workers, clients }: Scenario): State {
  let store = EMPTY_STORE;
  const registered = Array.from({ length: workers }, (_, index): Worker => {
    const name = `w${index}`;
    store = commit(store, queue.register(name)) ?? store;
    return { name, registered: store.revision, loop: IDLE, running: [] };
  });
  const idle = clients.map(() => ({ calls: 0, cancellation: null }));
  return { store, workers: registered, clients: idle, late: [], timeouts: 0, added: [], starts: [], reports: [] };
}

export function stepsOf(scenario: Scenario, state: State): Step[] {
  const lateSteps = state.late.flatMap((txn, index): Step[] => {
    const dropped = (): State => ({ ...state, late: state.late.toSpliced(index, 1) });
    return [
      { name: `late request ${index} arrives`, actor: null, take: () => execute(dropped(), txn) ?? dropped() },
      { name: `late request ${index} is dropped`, actor: 'network', take: dropped },
    ];
  });
  return [
    ...state.clients.flatMap((client, index) => clientSteps(scenario, state, client, index)),
    ...state.workers.flatMap((worker, index) => workerSteps(scenario, state, worker, index)),
    ...lateSteps,
  ];
}

function execute(state: State, txn: Txn): State | null {
  const store = commit(state.store, txn);
  if (store === null) return null;
  const jobs = keysBelow(store, 'body/').map((key) => queue.jobAt(store, key));
  const added = [...state.added, ...jobs.filter((job) => job !== '' && !state.added.includes(job))];
  return { ...state, store, added, late: state.late.filter((each) => !isDoomed(store, each)) };
}

/** Returns the ways in which a request can end. */
function send(
  scenario: Scenario,
  state: State,
  actor: string,
  what: string,
  txn: Txn,
  then: (after: State, outcome: Outcome) => State,
): Step[] {
  const name = `${actor} ${what}`;
  const answered = (): State => {
    const after = execute(state, txn);
    return then(after ?? state, after === null ? 'refused' : 'committed');
  };
  if (state.timeouts === scenario.timeouts) return [{ name, actor, take: answered }];
  const timedOut = (after: State): State => then({ ...after, timeouts: state.timeouts + 1 }, 'unknown');
  const late = isDoomed(state.store, txn) ? state.late : [...state.late, txn];
  return [
    { name, actor, take: answered },
    { name: `${name}, and the reply is lost`, actor: null, take: () => timedOut(execute(state, txn) ?? state) },
    { name: `${name}, and the request is late`, actor: null, take: () => timedOut({ ...state, late }) },
  ];
}

function clientSteps(scenario: Scenario, state: State, { calls, cancellation }: Client, index: number): Step[] {
  const call = scenario.clients[index]?.[calls];
  if (call === undefined) return [];
  const actor = `client ${index}`;
  const id = call.slice(-1);
  const become = (after: State, client: Client): State => ({ ...after, clients: after.clients.with(index, client) });
  const returned = (after: State): State => become(after, { calls: calls + 1, cancellation: null });
  if (call === 'end drain') return send(scenario, state, actor, 'ends its drain', queue.endDrain(scenario), returned);
  if (call.startsWith('add')) {
    const ids = call.split(' ').slice(1);
    const adds = ids.map((each) => queue.add(scenario, each, `${each}${index}${calls}`));
    return send(scenario, state, actor, `adds ${ids.join(' and ')}`, queue.together(adds), returned);
  }
  if (cancellation !== null) {
    return send(scenario, state, actor, `cancels ${id}`, cancellation, (after, outcome) =>
      outcome === 'refused' ? become(after, { calls, cancellation: null }) : returned(after),
    );
  }
  const find = (): State => {
    const key = queue.stateKeys(state.store).find((each) => queue.idIn(each) === id);
    return key === undefined
      ? returned(state)
      : become(state, { calls, cancellation: queue.cancel(scenario, state.store, key) });
  };
  return [{ name: `${actor} looks for ${id}`, actor, take: find }];
}

function workerSteps(scenario: Scenario, state: State, worker: Worker, index: number): Step[] {
  const { store } = state;
  const { name } = worker;
  const update: Update = (after, changes) => ({
    ...after,
    workers: after.workers.with(index, { ...worker, ...changes }),
  });
  const steps = loopSteps(scenario, state, worker, update);
  for (const copy of scenario.watches ? queue.watchedCopies(scenario, store) : []) {
    const shown = keysBelow(copy, '').join(' ');
    steps.push({ name: `the watch of ${name} shows [${shown}]`, actor: null, take: () => update(state, { copy }) });
  }
  // A handler calls `done()` outside the loop.
  for (const job of worker.running) {
    const others = worker.running.filter((each) => each !== job);
    const onReply = (after: State, outcome: Outcome): State => {
      if (outcome === 'unknown') return update(after, { running: [...others, { ...job, isRepeated: true }] });
      const report =
        outcome === 'committed' ? 'succeeded' : queue.explainRefusal(scenario, store, name, job.job, job.isRepeated);
      return update(
        { ...after, reports: [...after.reports, `${job.job} ${name} ${report}`].sort() },
        { running: others },
      );
    };
    steps.push(...send(scenario, state, name, `completes ${job.job}`, queue.complete(scenario, name, job), onReply));
  }
  if (store.expiredLeases.includes(name)) {
    const restart = (): State =>
      update(state, { name: `${name}'`, registered: 0, loop: { type: 'fence' }, running: [], hint: undefined });
    steps.push({ name: `${name} restarts`, actor: `supervisor of ${name}`, take: restart });
    if (scenario.countsStalls && !(`outages/${name}` in store.keys))
      steps.push(...send(scenario, state, name, 'reports an outage', queue.reportOutage(name), (after) => after));
  } else if (store.expiredLeases.length < scenario.expiries) {
    steps.push({
      name: `the lease of ${name} expires`,
      actor: null,
      take: () => ({ ...state, store: expire(store, name) }),
    });
  }
  return steps;
}

type Update = (after: State, changes: Partial<Worker>) => State;

function loopSteps(scenario: Scenario, state: State, worker: Worker, update: Update): Step[] {
  const { mistake } = scenario;
  const { store } = state;
  const { name, registered, loop, running, copy } = worker;
  const step = (what: string, take: () => State): Step => ({ name: `${name} ${what}`, actor: name, take });
  const goTo = (after: State, type: 'idle' | 'fence' | 'readActive'): State => update(after, { loop: { type } });
  const claimAt = (after: State, key: string): queue.Claim => ({
    key,
    job: queue.jobAt(after.store, key),
    token: revisionOf(after.store, key),
  });
  const isNew = ({ token }: queue.Claim): boolean => !running.some((each) => each.token === token);
  const judge = (after: State, { key, job }: queue.Claim): State => {
    const lost = after.starts.findLast((each) => each.startsWith(job))?.split(' ')[1];
    if (!scenario.countsStalls || lost === undefined) return after;
    const isOutage = `outages/${lost}` in after.store.keys;
    return queue.hasCrashedForGood(scenario, after.store, queue.idIn(key)) === isOutage
      ? { ...after, misjudged: job }
      : after;
  };
  const claimOf = (read: ModelStore, key: string) => ({
    txn: queue.claim(scenario, read, key, name, registered),
    key: `active/${name}/${queue.idIn(key)}`,
  });
  const readHint = (after: State): Worker['hint'] => {
    const unclaimed = Object.entries(store.keys).filter(([key]) => key in after.store.keys);
    const read = scenario.hints === 'readFirst' ? { ...store, keys: Object.fromEntries(unclaimed) } : after.store;
    const [first] = scenario.hints === undefined ? [] : queue.claimableKeys(scenario, read);
    if (first === undefined) return undefined;
    const { txn, key } = claimOf(read, first);
    return { txn: queue.fromHint(scenario, read, txn), key };
  };
  const claimsFromWatch = () =>
    copy === undefined
      ? []
      : queue.claimableKeys(scenario, copy).map((waiting) => {
          const { txn, key } = claimOf(copy, waiting);
          return { txn: queue.fromWatch(scenario, copy, store, txn), key };
        });
  const start = (after: State, claims: readonly queue.Claim[]): State =>
    update(
      {
        ...claims.reduce(judge, after),
        starts: [...after.starts, ...claims.map(({ job }) => `${job} ${name}`)].sort(),
      },
      {
        loop: IDLE,
        hint: readHint(after),
        copy: copy && claims.reduce(queue.withoutClaimed, copy),
        running: [...running, ...claims.map((each) => ({ ...each, isRepeated: false }))],
      },
    );

  switch (loop.type) {
    case 'idle': {
      const plan = (what: string, next: () => Loop): Step =>
        step(`plans to ${what}`, () => update(state, { loop: next(), hint: undefined }));
      const claims = worker.hint
        ? [worker.hint]
        : [...queue.claimableKeys(scenario, store).map((key) => claimOf(store, key)), ...claimsFromWatch()];
      const isRequested = keysBelow(store, 'requests/').length > 0;
      return [
        ...queue
          .stalledKeys(scenario, store, name)
          .map((key) => plan(`requeue ${key}`, () => ({ type: 'move', txn: queue.requeue(scenario, store, key) }))),
        ...(isRequested ? [plan('check the group', () => ({ type: 'move', txn: queue.admit(scenario, store) }))] : []),
        ...(running.length < scenario.concurrency ? claims : []).map((claim) =>
          plan(`claim ${claim.key}`, () => ({ type: 'claim', ...claim, passesUrgent: queue.URGENT in store.keys })),
        ),
      ];
    }
    case 'move':
      return send(scenario, state, name, 'commits its plan', loop.txn, (after) => goTo(after, 'idle'));
    case 'claim':
      return send(scenario, state, name, 'claims', loop.txn, (after, outcome) => {
        if (outcome === 'committed' && loop.passesUrgent && queue.URGENT in after.store.keys)
          return { ...after, overtook: loop.key };
        if (outcome === 'committed') return start(after, [claimAt(after, loop.key)]);
        if (outcome === 'unknown')
          return goTo(after, mistake === 'no fence after an unknown claim' ? 'readActive' : 'fence');
        // A late fence has rewritten the worker's key, or the lease has ended.
        const isFenced = revisionOf(store, `workers/${name}`) !== registered;
        const type = isFenced && mistake !== 'no new fence after a late one' ? 'fence' : 'idle';
        return update(after, { loop: { type }, copy: undefined }); // the worker reads the queue next
      });
    case 'fence':
      if (store.expiredLeases.includes(name)) return [];
      return send(scenario, state, name, 'rewrites its key', queue.register(name), (after, outcome) => {
        if (outcome !== 'committed') return after;
        const type = mistake === 'no read of the active jobs after a fence' ? 'idle' : 'readActive';
        return update(after, { registered: after.store.revision, loop: { type } });
      });
    case 'readActive':
      return [
        step('reads its active jobs', () => {
          const claims = keysBelow(store, `active/${name}/`).map((key) => claimAt(state, key));
          const isFilteredLater =
            mistake === 'a job that ended during the read of the active jobs counts as not running';
          return update(state, { loop: { type: 'start', claims: isFilteredLater ? claims : claims.filter(isNew) } });
        }),
      ];
    case 'start':
      return [step('starts the jobs that it read', () => start(state, loop.claims.filter(isNew)))];
  }
}

/** A claim from the copy depends only on which of its jobs are unchanged, and on whether the urgent job is newer. */
function describeCopy(store: ModelStore, copy: ModelStore): string {
  const isUnchanged = (key: string): boolean => revisionOf(store, key) === revisionOf(copy, key);
  const jobs = oldestFirst(copy, 'waiting/').map((key) => `~${key}${isUnchanged(key)}`);
  return jobs.length === 0 ? '' : `${jobs}${revisionOf(store, queue.URGENT) > copy.revision}`;
}

/** Describes a state without its revisions, so that runs which differ only in their numbering meet. */
export function describeState(state: State): string {
  const { store, workers, clients, late, timeouts, added, starts, reports, overtook, misjudged } = state;
  let text = `${timeouts}|${added}|${starts}|${reports}|${store.expiredLeases}|${oldestFirst(store, 'blocked/')}|`;
  text += `${overtook}${misjudged}${oldestFirst(store, 'waiting/')}|`;
  for (const key of keysBelow(store, '')) {
    text += `${key}=${store.keys[key]?.value}${key.startsWith('history/') ? store.keys[key]?.version : ''},`;
  }
  const describeClaim = ({ key, job, token }: queue.Claim): string => `${job}${revisionOf(store, key) === token}`;
  for (const { name, registered, loop, hint, copy, running } of workers) {
    text += `|${name}${revisionOf(store, `workers/${name}`) === registered}${loop.type}`;
    if ('txn' in loop) text += describeTxn(store, loop.txn);
    if (loop.type === 'claim') text += loop.passesUrgent;
    if (hint !== undefined) text += `?${describeTxn(store, hint.txn)}`;
    if (copy !== undefined) text += describeCopy(store, copy);
    if ('claims' in loop) text += loop.claims.map(describeClaim);
    text += `|${running.map((job) => `${describeClaim(job)}${job.isRepeated}`).sort()}`;
  }
  for (const { calls, cancellation } of clients) text += `|${calls}${cancellation && describeTxn(store, cancellation)}`;
  return `${text}|${late.map((txn) => describeTxn(store, txn)).sort()}`;
}
