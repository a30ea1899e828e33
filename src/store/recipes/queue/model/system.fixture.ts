/**
 * The actors of the queue's model: a client, dispatchers and workers.
 *
 * A dispatcher reads and plans in one step, and commits in another. A lease may expire at any time, and its worker
 * keeps running until it restarts under a new name, which also models a crash. A stream closes on both sides at once,
 * because a side that notices later can do nothing that it could not have done before the close.
 */
import * as queue from './protocol.fixture.ts';
import type { Fault, Scenario } from './scenarios.fixture.ts';
import type { Dispatcher, HeldJob, Message, State, Step, Worker } from './state.fixture.ts';
import { claimAt, execute, fault, send } from './state.fixture.ts';
import type { Txn } from './store.fixture.ts';
import { commit, EMPTY_STORE, expire, filterKeys, holds, keysBelow, put, txn } from './store.fixture.ts';

/** A paused queue's head. It models a dispatcher that does not poll for jobs, which plans the same step. */
const PAUSED = commit(EMPTY_STORE, txn([], [put('paused')])) ?? EMPTY_STORE;
const NEW_WORKER = { revision: 0, unknownClaims: [], inbox: [], jobs: [], isSilent: false, closing: 'no' } as const;

export function initialState(scenario: Scenario): State {
  let store = EMPTY_STORE;
  const workers = scenario.workers.map((_, index): Worker => {
    store = commit(store, queue.register(`w${index}`)) ?? store;
    return { ...NEW_WORKER, name: `w${index}`, stream: 'open', revision: store.revision };
  });
  const dispatchers = [...new Set(scenario.workers)].map(() => ({ plan: null, cache: null }));
  const history = { added: [], claimed: [], starts: [], reports: [] };
  return { store, dispatchers, workers, calls: 0, late: [], faultsLeft: scenario.faults ?? [], ...history };
}

export function stepsOf(scenario: Scenario, state: State): Step[] {
  const lateSteps = state.late.flatMap((request, index): Step[] => {
    const dropped = (): State => ({ ...state, late: state.late.toSpliced(index, 1) });
    return [
      { name: `late request ${index} arrives`, actor: null, take: () => execute(dropped(), request) ?? dropped() },
      { name: `late request ${index} is dropped`, actor: 'network', take: dropped },
    ];
  });
  return [
    ...clientSteps(scenario, state),
    ...state.dispatchers.flatMap((dispatcher, index) => dispatcherSteps(scenario, state, dispatcher, index)),
    ...state.workers.flatMap((worker, index) => workerSteps(scenario, state, worker, index)),
    ...lateSteps,
  ];
}

function clientSteps(scenario: Scenario, state: State): Step[] {
  const call = scenario.calls[state.calls];
  if (call === undefined) return [];
  const request = queue.requestOf(scenario, state.store, call, state.calls);
  return send(state, 'the client', `calls ${call}`, request, (after) => ({ ...after, calls: state.calls + 1 }));
}

function endStream({ mistake }: Scenario, worker: Worker): Worker {
  return { ...worker, stream: 'ended', inbox: mistake === 'a worker still reads its old stream' ? worker.inbox : [] };
}

/** Returns the dispatcher's view of a worker, which includes the step results still in flight to it. */
function toAttached({ concurrency = 1, mistake }: Scenario, worker: Worker): queue.Attached {
  const { name, revision, jobs, inbox, isSilent, closing } = worker;
  const results = inbox.filter((each) => each !== 'closed');
  const sent = jobs.filter(({ phase }) => phase === 'sent');
  const completions = sent.slice(results.reduce((sum, { completed }) => sum + completed, 0));
  const taken = jobs.length - sent.length + results.flatMap(({ claims }) => claims).length;
  const wantsJobs = closing === 'no' && (!isSilent || mistake === 'a dispatcher claims without hearing the worker');
  return { name, revision, completions, freeSlots: wantsJobs ? Math.max(0, concurrency - taken) : 0 };
}

function dispatcherSteps(scenario: Scenario, state: State, { plan, cache }: Dispatcher, index: number): Step[] {
  const { mistake } = scenario;
  const { store } = state;
  const actor = `d${index}`;
  const isOwn = (worker: Worker, at: number): boolean => scenario.workers[at] === index && worker.stream === 'open';
  const own = state.workers.filter(isOwn);
  const update = (after: State, changes: Partial<Dispatcher>, change = (worker: Worker) => worker): State => ({
    ...after,
    dispatchers: after.dispatchers.with(index, { plan, cache, ...changes }),
    workers: after.workers.map((worker, at) => (isOwn(worker, at) ? change(worker) : worker)),
  });
  const steps: Step[] = [];
  const offer = (what: string, take: () => State): number => steps.push({ name: `${actor} ${what}`, actor, take });

  const isUnanswered = ({ closing, inbox }: Worker): boolean => closing === 'asked' && !inbox.includes('closed');
  if (own.some(isUnanswered) && (plan === null || mistake === 'a closing worker is answered during a step'))
    offer('answers closed', () => update(state, {}, (each) => (isUnanswered(each) ? deliver(each, 'closed') : each)));
  if (plan !== null) {
    const onReply = (after: State, outcome: string): State => {
      if (outcome === 'unknown' && mistake !== 'a stream outlasts an unknown outcome')
        return update(after, { plan: null, cache: null }, (worker) => endStream(scenario, worker));
      const isWon = outcome === 'committed' && holds(store, plan.inner);
      const keys = isWon ? plan.workers.flatMap((each) => each.keys) : [];
      const [overtaker] = plan.sawUrgent && queue.URGENT in after.store.keys ? keys : [];
      const isKept =
        (isWon && scenario.head === 'cached') || mistake === 'a dispatcher repeats its choice after a conflict';
      const isUnclaimed = (key: string): boolean => !keys.some((each) => queue.idIn(each) === queue.idIn(key));
      const changes = { plan: null, cache: isKept && cache !== null ? filterKeys(cache, isUnclaimed) : null };
      return update(overtaker ? { ...after, offence: ['overtook', overtaker] } : after, changes, (worker) => {
        const part = plan.workers.find(({ revision }) => revision === worker.revision);
        if (part === undefined || outcome === 'unknown') return worker;
        if (outcome === 'refused')
          return holds(store, txn(queue.conditionsOf(scenario, part), [])) ? worker : endStream(scenario, worker);
        const claims = isWon ? part.keys.map((key) => claimAt(after.store, key)) : [];
        const completed = part.completions.length;
        return completed + claims.length === 0 ? worker : deliver(worker, { completed, claims });
      });
    };
    return [...steps, ...send(state, actor, 'commits', plan.request, onReply)];
  }

  const silent = state.workers.filter((each) => each.isSilent && each.stream === 'open');
  if (own.length === 0) return steps;
  if (mistake === 'a dispatcher waits for a silent worker' && silent.some((each) => own.includes(each))) return steps;
  if (mistake === "a dispatcher waits for another's turn without a limit" && silent.length > 0) return steps;
  const offerPlan = (what: string, planned: queue.Plan | null): void => {
    if (planned === null) return;
    const [unheard] = silent.flatMap(({ name }) => planned.workers.find((each) => each.name === name)?.keys ?? []);
    const before: State = unheard ? { ...state, offence: ['unheard', unheard] } : state;
    offer(`plans ${what}`, () => update(before, { plan: { ...planned, sawUrgent: queue.URGENT in store.keys } }));
  };
  const alone = (request: Txn): queue.Plan => ({ request, inner: request, workers: [] });
  for (const key of own.some(({ isSilent }) => !isSilent) ? keysBelow(store, 'active/') : []) {
    if (!(`workers/${key.split('/')[1]}` in store.keys))
      offerPlan(`to requeue ${key}`, alone(queue.requeueStalled(scenario, store, claimAt(store, key))));
  }
  const isOld = scenario.hasOldWorker === true && index === 1;
  if (isOld && keysBelow(store, 'requests/').length > 0)
    offerPlan('an admission', alone(queue.admitAsOldWorker(scenario, store)));
  const attached = own.map((worker) => toAttached(scenario, worker));
  const fromCache = cache && queue.planStep(scenario, store, cache, attached);
  const head = filterKeys(store, (key) => /^(paused|waiting)/.test(key) || (!isOld && key.startsWith('requests/')));
  const fromRead = queue.planStep(scenario, store, head, attached);
  offerPlan(fromCache === null ? 'a step' : 'a step from its earlier head', fromCache ?? fromRead);
  if (scenario.head === 'read') offerPlan('only completions', queue.planStep(scenario, store, PAUSED, attached));
  if (!isOld && (scenario.head === 'cached' || (scenario.head === 'read' && fromRead !== null)))
    steps.push({ name: `${actor} reads the head`, actor: null, take: () => update(state, { cache: head }) });
  return steps;
}

function deliver(worker: Worker, message: Message): Worker {
  return { ...worker, inbox: [...worker.inbox, message] };
}

function report(state: State, { name }: Worker, jobs: readonly HeldJob[], outcome: string): State {
  return { ...state, reports: [...state.reports, ...jobs.map(({ job }) => `${job} ${name} ${outcome}`)].sort() };
}

/**
 * Records the start of a handler, and a violation if the worker wrongly classified the job's last stall as a crash or
 * an outage.
 */
function recordStart(scenario: Scenario, state: State, { name }: Worker, { key, job }: queue.Claim): State {
  const started = { ...state, starts: [...state.starts, `${job} ${name}`].sort() };
  const id = queue.idIn(key);
  const lost = queue.jobAt(state.store, `lost/${id}`);
  const isExcused = lost === '' || `outages/${lost}` in state.store.keys;
  const isWrong = queue.hasCrashedForGood(scenario, state.store, id) === isExcused;
  return isWrong ? { ...started, offence: ['misjudged', job] } : started;
}

function workerSteps(scenario: Scenario, state: State, worker: Worker, index: number): Step[] {
  const { mistake } = scenario;
  const { store } = state;
  const { name, stream, inbox, jobs, closing } = worker;
  const update = (after: State, changes: Partial<Worker>): State => ({
    ...after,
    workers: after.workers.with(index, { ...worker, ...changes }),
  });
  const steps: Step[] = [];
  const offer = (what: string, take: () => State, actor: string | null = name): number =>
    steps.push({ name: `${name} ${what}`, actor, take });
  const addFault = (kind: Fault, what: string, then: (after: State) => State): number =>
    steps.push(...fault(state, kind, `${name} ${what}`, then));
  const loseLease = (after: State): State => ({ ...after, store: expire(store, name) });
  const restart = (after: State): State => update(after, { ...NEW_WORKER, name: `${name}'`, stream: 'ended' });
  const [heldKey] = keysBelow(store, `active/${name}/`);
  const isExpired = store.expiredLeases.includes(name);

  if (!isExpired) addFault('expiry', 'loses its lease', loseLease);
  if (worker.isSilent) {
    // A silent worker's lease may be long, so assume that it eventually expires only if the worker holds a job. No
    // other job may wait for it.
    if (!isExpired && heldKey !== undefined) offer('loses its lease at last', () => loseLease(state));
    offer('wakes up', () => update(state, { isSilent: false }), null);
    return steps;
  }
  if (stream === 'open') addFault('break', 'loses its stream', (after) => update(after, endStream(scenario, worker)));
  if (index === 0) addFault('silence', 'falls silent', (after) => update(after, { isSilent: true }));
  if (index === 0) addFault('close', 'begins to close', (after) => update(after, { closing: 'asked' }));
  if (isExpired) offer('restarts', () => restart(state), `supervisor of ${name}`);
  if (isExpired && scenario.countsStalls && !(`outages/${name}` in store.keys))
    steps.push(...send(state, name, 'reports an outage', txn([], [put(`outages/${name}`)]), (after) => after));

  const sent = jobs.filter(({ phase }) => phase === 'sent');
  const without = (ended: readonly HeldJob[]): HeldJob[] => jobs.filter((job) => !ended.includes(job));
  const accept = (after: State, claims: readonly queue.Claim[], changes: Partial<Worker>): State => {
    const phase = closing === 'no' ? 'running' : 'unwanted';
    const isDropped = phase === 'unwanted' && mistake === 'a closing worker drops the jobs that still arrive';
    const added = isDropped ? [] : claims.map((claim): HeldJob => ({ ...claim, phase }));
    let started = after;
    for (const claim of phase === 'running' ? claims : []) started = recordStart(scenario, started, worker, claim);
    return update(started, { ...changes, jobs: [...(changes.jobs ?? jobs), ...added] });
  };
  const [message, ...rest] = inbox;
  if (message === 'closed') offer('hears closed', () => update(state, { inbox: rest, closing: 'answered' }));
  else if (message !== undefined) {
    const completed = sent.slice(0, message.completed);
    const changes = { inbox: rest, jobs: without(completed) };
    offer('hears of a step', () => accept(report(state, worker, completed, 'succeeded'), message.claims, changes));
  }

  if (stream === 'ended' && !isExpired) {
    const onReply = (after: State, outcome: string): State => {
      if (outcome !== 'committed') return after;
      const receipt = queue.jobAt(store, queue.stepReceiptKey(name));
      const stored = sent.slice(0, sent.findIndex(({ job }) => job === receipt) + 1);
      const isRepeated = mistake !== 'a worker does not repeat unanswered completions';
      const claims = keysBelow(store, `active/${name}/`).map((key) => claimAt(store, key));
      const isNew = ({ token }: queue.Claim): boolean => !jobs.some((each) => each.token === token);
      return update(report(after, worker, stored, 'succeeded'), {
        stream: 'registered',
        revision: after.store.keys[`workers/${name}`]?.revision ?? 0,
        jobs: without(isRepeated ? stored : sent).map((job) => (sent.includes(job) ? { ...job, phase: 'own' } : job)),
        unknownClaims: mistake === 'a worker does not read its claims' ? [] : claims.filter(isNew),
      });
    };
    const isSkipped = mistake === 'a worker does not rewrite its key' && worker.revision > 0;
    steps.push(...send(state, name, 'rewrites its key', isSkipped ? txn([], []) : queue.register(name), onReply));
  }
  if (stream === 'registered' && closing !== 'answered') {
    const changes: Partial<Worker> = closing === 'no' ? { stream: 'open' } : { closing: 'answered' };
    offer('takes up its claims', () => accept(state, worker.unknownClaims, { ...changes, unknownClaims: [] }));
  }

  const isOld = scenario.hasOldWorker === true && scenario.workers[index] === 1;
  for (const job of jobs) {
    const becomes = (after: State, phase: HeldJob['phase']): State =>
      update(after, { jobs: [...without([job]), { ...job, phase }] });
    const ends = (after: State): State => update(after, { jobs: without([job]) });
    if (job.phase === 'unwanted') {
      const onReply = (after: State, outcome: string): State => (outcome === 'unknown' ? after : ends(after));
      steps.push(...send(state, name, `hands back ${job.job}`, queue.handBack(scenario, job), onReply));
    } else if (job.phase === 'running' && stream === 'open' && !isOld) {
      offer(`sends the completion of ${job.job}`, () => becomes(state, 'sent'));
    } else if (job.phase !== 'sent') {
      const onReply = (after: State, outcome: string): State => {
        if (outcome === 'unknown') return becomes(after, 'repeated');
        const refusal = job.phase === 'repeated' ? queue.explainRefusal(scenario, store, name, job.job) : 'failed';
        return ends(report(after, worker, [job], outcome === 'committed' ? 'succeeded' : refusal));
      };
      steps.push(...send(state, name, `completes ${job.job}`, queue.complete(scenario, name, job), onReply));
    }
  }

  const isHasty = mistake === 'a closing worker takes the end of its stream for an answer' && stream === 'ended';
  if ((closing === 'answered' || (closing === 'asked' && isHasty)) && jobs.length === 0 && !isExpired)
    offer('revokes its lease', () =>
      restart(loseLease(heldKey ? { ...state, offence: ['abandoned', heldKey] } : state)),
    );
  return steps;
}
