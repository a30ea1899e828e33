/**
 * The public calls of the store, each with valid arguments, and with the odd values that it accepts.
 *
 * `accepts` names an argument by its position, and an option by its name. Whatever is not listed must be refused, except
 * that `undefined` is accepted for an option, and for the whole options.
 */
import { createConsole } from '../../src/exports/console.ts';
import { compare, connect, op, open } from '../../src/exports/coterie.ts';
import { CoterieSessions } from '../../src/exports/express-session.ts';
import { KeyvCoterie } from '../../src/exports/keyv.ts';
import { runCoordinator } from '../../src/exports/node-cron.ts';

/** Has none of the types that any argument takes. */
export const WRONG_TYPE = new Map();
const NOT_UNDEFINED = { refusesUndefined: true };
const ANY_JSON = ['', null, 0];
/** The prefix of a collection makes even the empty string a key. */
const ENTRY_KEYS = [''];

const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const INDEXES = { indexes: { name: { fields: ['name'], unique: true } } };
const work = () => {};
const same = (value) => value;
/** Stands for an argument that is an object of options. The test finds their names in the error. */
export const options = (given = {}) => ({ isOptions: true, given });

const users = (store) => store.collection('users/', schema, INDEXES);
const queue = (store) => store.queue('mail');
const of =
  (select) =>
  (method) =>
  (store, ...given) =>
    select(store)[method](...given);
/** Calls a method inside a transaction, where an iterable must also be read. */
const inTransactionOf =
  (select) =>
  (method) =>
  (store, ...given) =>
    store.transact(async (tx) => {
      const result = await select(store, tx)[method](...given);
      if (result?.[Symbol.asyncIterator]) await Array.fromAsync(result);
    });
/** Calls a method in the handler of a job. */
const ofJob =
  (method) =>
  async (store, ...given) => {
    const jobs = store.queue('own');
    const { promise, resolve } = Promise.withResolvers();
    await jobs.add(1);
    const worker = jobs.work((job) => {
      resolve(Promise.try(() => job[method](...given)));
      return promise.catch(work);
    });
    await promise.finally(() => worker.close());
  };
const closing =
  (start) =>
  async (store, ...given) => {
    await using worker = await start(store);
    await worker.close(...given);
  };

/** Stands for the store, as the argument of an adapter. */
const STORE = Symbol('store');
const adapter = (create, accepts = { prefix: [''] }, required = {}) => [
  (store, given, ...rest) => create(given === STORE ? store : given, ...rest),
  [STORE, options(required)],
  accepts,
];

const ofStore = of(same);
const ofQueue = of(queue);
const ofUsers = of(users);
const ofIndex = of((store) => users(store).index('name'));
const ofTransaction = inTransactionOf((_, tx) => tx);
const ofQueueIn = inTransactionOf((store, tx) => queue(store).in(tx));
const ofUsersIn = inTransactionOf((store, tx) => users(store).in(tx));
const ofIndexIn = inTransactionOf((store, tx) => users(store).in(tx).index('name'));

const REVISION = { revision: [0] };
const READ_SHAPE = { ...REVISION, minModRevision: [0], minCreateRevision: [0] };
const WATCH = { ...REVISION, after: ['', null] };
const CONDITION = { if: { ...NOT_UNDEFINED, values: [null] } };
const JOB = { id: [0], group: [0], debounceKey: [0], delayMs: [0], priority: [0] };
const GROUP = { group: { ...NOT_UNDEFINED, values: [0] } };
const KEY_BOUNDS = { from: ENTRY_KEYS, to: ENTRY_KEYS, prefix: ENTRY_KEYS };
const INDEX_BOUNDS = { from: ['', null], to: ['', null], prefix: ['', null] };
const CURSOR = { cursor: ['', null] };
/** The query of a bulk call is required, and `{ prefix: 'a' }` already narrows it. */
const BULK = {
  0: NOT_UNDEFINED,
  from: { ...NOT_UNDEFINED, values: [''] },
  to: { ...NOT_UNDEFINED, values: [''] },
  prefix: NOT_UNDEFINED,
  where: NOT_UNDEFINED,
  filter: NOT_UNDEFINED,
};
const LISTENER_ARGUMENTS = { 0: ['', null, 0, WRONG_TYPE] };

/** By the interface and the method, as the API report has them: [the call, its arguments, what it accepts]. */
export const CALLS = {
  // Without `cluster`, `listen` is not used. The console's port 0 is any free port.
  open: [
    (_, ...given) => open(...given),
    [':memory:', options()],
    { listen: [''], hashCheckIntervalMs: [0], console: [0] },
  ],
  connect: [(_, ...given) => connect(...given), ['127.0.0.1:1', options()], {}],

  CoterieSessions: adapter((...given) => new CoterieSessions(...given)),
  KeyvCoterie: adapter((...given) => new KeyvCoterie(...given)),
  runCoordinator: adapter(runCoordinator),
  createConsole: adapter(createConsole, { 1: NOT_UNDEFINED, authorize: NOT_UNDEFINED }, { authorize: () => true }),

  'op.get': [(_, ...given) => op.get(...given), ['k', options()], READ_SHAPE],
  'op.count': [(_, ...given) => op.count(...given), ['k', options()], {}],
  'op.put': [(_, ...given) => op.put(...given), ['k', 'v', options()], { 1: [''] }],
  'op.delete': [(_, ...given) => op.delete(...given), ['k', options()], {}],
  'op.txn': [(_, ...given) => op.txn(...given), [options()], { 0: NOT_UNDEFINED }],
  'compare.version': [(_, keys, to) => compare.version(keys).equals(to), ['k', 1], { 1: [0] }],
  'compare.createRevision': [(_, keys, to) => compare.createRevision(keys).equals(to), ['k', 1], { 1: [0] }],
  'compare.modRevision': [(_, keys, to) => compare.modRevision(keys).equals(to), ['k', 1], { 1: [0] }],
  'compare.lease': [(_, keys, to) => compare.lease(keys).equals(to), ['k', 1n], {}],
  'compare.value': [(_, keys, to) => compare.value(keys).equals(to), ['k', 'v'], { 1: [''] }],

  'Store.get': [ofStore('get'), ['k', options()], REVISION],
  'Store.getMany': [ofStore('getMany'), [['k'], options()], REVISION],
  'Store.range': [ofStore('range'), [{ prefix: 'k' }, options()], READ_SHAPE],
  'Store.count': [ofStore('count'), [{ prefix: 'k' }, options()], REVISION],
  'Store.count, the selection': [
    ofStore('count'),
    [options({ prefix: 'k' })],
    { 0: NOT_UNDEFINED, prefix: { ...NOT_UNDEFINED, values: [''] }, from: [''], to: [''] },
  ],
  'Store.watch': [ofStore('watch'), ['k', options()], WATCH],
  'Store.put': [ofStore('put'), ['k', 'v', options()], { 1: [''], ...CONDITION }],
  'Store.increment': [ofStore('increment'), ['n', 1, options()], { 1: [undefined, 0] }],
  'Store.delete': [ofStore('delete'), ['k', options()], CONDITION],
  'Store.delete, a prefix': [
    ofStore('delete'),
    [options({ prefix: 'k' })],
    { 0: NOT_UNDEFINED, key: NOT_UNDEFINED, prefix: NOT_UNDEFINED, from: NOT_UNDEFINED, to: NOT_UNDEFINED },
  ],
  'Store.delete, a range': [
    ofStore('delete'),
    [options({ from: 'k' })],
    { 0: NOT_UNDEFINED, key: NOT_UNDEFINED, prefix: NOT_UNDEFINED, from: NOT_UNDEFINED, to: NOT_UNDEFINED },
  ],
  'Store.txn': [(store, given) => store.txn(given).commit(), [options()], {}],
  'TxnBuilder.if': [(store, given) => store.txn().if(given).commit(), [compare.version('k').equals(1)], {}],
  'TxnBuilder.then': [(store, given) => store.txn().then(given).commit(), [op.get('k')], {}],
  'TxnBuilder.else': [(store, given) => store.txn().else(given).commit(), [op.get('k')], {}],
  'TxnBuilder.commit': [(store, given) => store.txn().then(op.delete('k')).commit(given), [options()], {}],
  'Store.commit': [ofStore('commit'), [options({ success: [op.delete('k')] }), options()], { 0: NOT_UNDEFINED }],
  'Store.transact': [ofStore('transact'), [(tx) => tx.delete('k'), options()], { if: NOT_UNDEFINED }],
  'Store.outsideTransaction': [ofStore('outsideTransaction'), [work, options()], {}],
  'Store.lease': [ofStore('lease'), [5, options()], {}],
  'Store.compact': [ofStore('compact'), [2, options()], {}],
  'Store.purge': [ofStore('purge'), [2, options()], {}],
  'Store.status': [ofStore('status'), [options()], {}],
  'Store.backup': [(store, ...given) => store.backup(new WritableStream(), ...given), [options()], {}],
  'Store.close': [ofStore('close'), [undefined], { 0: [undefined, ...LISTENER_ARGUMENTS[0]] }],
  'Store.namespace': [ofStore('namespace'), ['n/', options()], {}],
  'Store.clear': [(store, given) => store.namespace('tenant/').clear(given), [options()], {}],

  'Transaction.get': [ofTransaction('get'), ['k', options()], {}],
  'Transaction.range': [ofTransaction('range'), [{ prefix: 'k' }, options()], {}],
  'Transaction.put': [ofTransaction('put'), ['k', 'v', options()], { 1: [''] }],
  'Transaction.delete': [ofTransaction('delete'), ['k', options()], {}],
  'Transaction.increment': [ofTransaction('increment'), ['n', 1, options()], { 1: [undefined, 0] }],
  'Transaction.add': [ofTransaction('add'), ['n', 0, options()], { 1: [0], min: [0], max: [0] }],

  'Store.lock': [ofStore('lock'), ['l', options(), work], { 2: [undefined] }],
  'Store.semaphore': [ofStore('semaphore'), ['s', 2, options()], {}],
  'Semaphore.acquire': [(store, given) => store.semaphore('s', 2).acquire(given), [options()], {}],
  'Store.elect': [ofStore('elect'), ['e', options()], { value: [''] }],
  'Store.leaders': [ofStore('leaders'), ['e', options()], {}],
  'Term.proclaim': [
    async (store, ...given) => {
      await using term = await store.elect('e');
      await term.proclaim(...given);
    },
    ['v'],
    { 0: [''] },
  ],

  'Store.queue': [
    ofStore('queue'),
    ['q', options()],
    { backoffMs: [0], backoffMaxMs: [0], backoffJitter: [0], keepResultsMs: [0] },
  ],
  'Store.queue, the rate limit': [
    (store, rateLimit) => store.queue('q', { rateLimit }),
    [options({ limit: 1, windowMs: 1 })],
    { limit: NOT_UNDEFINED, windowMs: NOT_UNDEFINED },
  ],
  'Store.queues': [ofStore('queues'), [options()], { prefix: [''] }],
  'Queue.add': [ofQueue('add'), [1, options()], { 0: ANY_JSON, ...JOB }],
  'Queue.addMany': [ofQueue('addMany'), [[{ value: 1 }], options()], {}],
  'Queue.addMany, a job': [
    (store, job) => queue(store).addMany([job]),
    [options({ value: 1 })],
    { 0: NOT_UNDEFINED, value: { ...NOT_UNDEFINED, values: ANY_JSON }, ...JOB },
  ],
  'Queue.adds': [ofQueue('adds'), [1, options()], { 0: ANY_JSON, ...JOB, debounceKey: [] }],
  'Queue.in': [(store, tx) => queue(store).in(tx), [null], {}],
  'Queue.work': [ofQueue('work'), [work, options()], {}],
  'Queue.result': [ofQueue('result'), ['none', options()], { 0: [0] }],
  'Queue.get': [ofQueue('get'), ['job', options()], { 0: [0] }],
  'Queue.cancel': [ofQueue('cancel'), ['job', options()], { 0: [0] }],
  'Queue.changeDelay': [ofQueue('changeDelay'), ['job', 1, options()], { 0: [0], 1: [0] }],
  'Queue.drain': [ofQueue('drain'), [options()], GROUP],
  'Queue.pause': [ofQueue('pause'), [options()], GROUP],
  'Queue.resume': [ofQueue('resume'), [options()], GROUP],
  'Queue.isPaused': [ofQueue('isPaused'), [options()], GROUP],
  'Queue.counts': [ofQueue('counts'), [options()], GROUP],
  'Queue.list': [ofQueue('list'), ['delayed', options()], GROUP],
  'Queue.pausedGroups': [ofQueue('pausedGroups'), [options()], {}],
  'Queue.retry': [ofQueue('retry'), ['job', options()], { 0: [0] }],
  'Queue.discard': [ofQueue('discard'), ['job', options()], { 0: [0] }],
  'Queue.retry, all jobs': [(store, signal) => queue(store).retry({ signal }), [undefined], { 0: [undefined] }],
  'Queue.discard, all jobs': [(store, signal) => queue(store).discard({ signal }), [undefined], { 0: [undefined] }],
  'QueueInTransaction.add': [ofQueueIn('add'), [1, options()], { 0: ANY_JSON, ...JOB }],
  'QueueInTransaction.addMany': [ofQueueIn('addMany'), [[{ value: 1 }], options()], {}],
  'QueueInTransaction.cancel': [ofQueueIn('cancel'), ['job', options()], { 0: [0] }],
  'QueueInTransaction.changeDelay': [ofQueueIn('changeDelay'), ['job', 1, options()], { 0: [0], 1: [0] }],
  'Worker.close': [
    closing((store) => store.queue('idle').work(work)),
    [options()],
    { ...LISTENER_ARGUMENTS, timeoutMs: [0] },
  ],
  'Worker.on': [
    (store, ...given) =>
      store
        .queue('idle')
        .work(work)
        .on(...given),
    ['completed', work],
    {},
  ],
  'Worker.off': [
    (store, ...given) =>
      store
        .queue('idle')
        .work(work)
        .off(...given),
    ['completed', work],
    {},
  ],
  'Job.done': [ofJob('done'), [op.put('k', 'v')], {}],
  // A result that is not JSON completes the job too, and `result()` then rejects with `resultNotStored`.
  'Job.doneWith': [ofJob('doneWith'), [1, op.put('k', 'v')], { 0: [undefined, ...ANY_JSON, WRONG_TYPE] }],
  'Job.transact': [ofJob('transact'), [work, options()], {}],
  'Job.progress': [ofJob('progress'), [1], { 0: ANY_JSON }],
  'Job.retryAfter': [ofJob('retryAfter'), [60_000], { 0: [0] }],

  'Store.cron': [ofStore('cron'), ['c', '0 3 1 1 *', work, options()], {}],
  'Store.crons': [ofStore('crons'), [options()], { prefix: [''] }],
  'Store.triggerCron': [ofStore('triggerCron'), ['none', options()], {}],
  'Store.removeCron': [ofStore('removeCron'), ['none', options()], {}],

  'Store.rateLimiter': [
    ofStore('rateLimiter'),
    ['r', options({ limit: 1, windowMs: 1 })],
    { 1: NOT_UNDEFINED, limit: NOT_UNDEFINED, windowMs: NOT_UNDEFINED },
  ],
  'RateLimiter.take': [
    (store, ...given) => store.rateLimiter('r', { limit: 9, windowMs: 60_000 }).take(...given),
    ['ada', options()],
    { 0: [undefined, ''] },
  ],

  'Store.topic': [ofStore('topic'), ['t', options()], {}],
  'Topic.publish': [of((store) => store.topic('t'))('publish'), [1, options()], { 0: ANY_JSON }],
  'Topic.subscribe': [of((store) => store.topic('t'))('subscribe'), [options()], { after: [0] }],
  'Topic.in': [(store, tx) => store.topic('t').in(tx), [null], {}],
  'TopicInTransaction.publish': [
    inTransactionOf((store, tx) => store.topic('t').in(tx))('publish'),
    [1, options()],
    { 0: ANY_JSON },
  ],

  'Store.collection': [ofStore('collection'), ['c/', schema, options()], { 0: [''] }],
  'Store.collection, an index': [
    (store, name) => store.collection('c/', schema, { indexes: { name } }),
    [options({ fields: ['name'] })],
    { 0: NOT_UNDEFINED, fields: NOT_UNDEFINED },
  ],
  'Collection.get': [ofUsers('get'), ['ada', options()], { 0: ENTRY_KEYS, ...REVISION }],
  'Collection.getMany': [ofUsers('getMany'), [['ada'], options()], REVISION],
  'Collection.put': [ofUsers('put'), ['ada', {}, options()], { 0: ENTRY_KEYS, 1: ANY_JSON, ...CONDITION }],
  'Collection.delete': [ofUsers('delete'), ['ada', options()], { 0: ENTRY_KEYS, ...CONDITION }],
  'Collection.update': [ofUsers('update'), ['ada', same, options()], { 0: ENTRY_KEYS }],
  'Collection.list': [ofUsers('list'), [options()], { ...KEY_BOUNDS, ...CURSOR, ...READ_SHAPE }],
  'Collection.page': [ofUsers('page'), [options()], { ...KEY_BOUNDS, ...CURSOR, ...REVISION }],
  'Collection.count': [ofUsers('count'), [options()], { ...KEY_BOUNDS, ...REVISION }],
  'Collection.watch': [ofUsers('watch'), [options()], { ...KEY_BOUNDS, to: [], ...WATCH }],
  'Collection.deleteMany': [ofUsers('deleteMany'), [options({ prefix: 'a' })], BULK],
  'Collection.migrate': [ofUsers('migrate'), [same, options({ prefix: 'a' })], BULK],
  'Collection.updateMany': [ofUsers('updateMany'), [options({ prefix: 'a' }), same], BULK],
  'Collection.index': [ofUsers('index'), ['name'], {}],
  'Collection.dropIndex': [ofUsers('dropIndex'), ['none', options()], { 0: [''] }],
  'Collection.in': [(store, tx) => users(store).in(tx), [null], {}],
  'CollectionIndex.get': [ofIndex('get'), ['ada', options()], { 0: [''], ...REVISION }],
  'CollectionIndex.list': [ofIndex('list'), [options()], { ...INDEX_BOUNDS, ...CURSOR, ...REVISION }],
  'CollectionIndex.page': [ofIndex('page'), [options()], { ...INDEX_BOUNDS, ...CURSOR, ...REVISION }],
  'CollectionIndex.count': [ofIndex('count'), [options()], { ...INDEX_BOUNDS, ...REVISION }],
  'CollectionIndex.deleteMany': [ofIndex('deleteMany'), [options({ prefix: 'a' })], BULK],
  'CollectionIndex.updateMany': [ofIndex('updateMany'), [options({ prefix: 'a' }), same], BULK],
  'CollectionIndex.build': [ofIndex('build'), [options()], {}],
  'CollectionInTransaction.get': [ofUsersIn('get'), ['ada', options()], { 0: ENTRY_KEYS }],
  'CollectionInTransaction.getMany': [ofUsersIn('getMany'), [['ada'], options()], {}],
  'CollectionInTransaction.put': [
    ofUsersIn('put'),
    ['ada', {}, options()],
    { 0: ENTRY_KEYS, 1: ANY_JSON, ...CONDITION },
  ],
  'CollectionInTransaction.delete': [ofUsersIn('delete'), ['ada', options()], { 0: ENTRY_KEYS, ...CONDITION }],
  'CollectionInTransaction.update': [ofUsersIn('update'), ['ada', same, options()], { 0: ENTRY_KEYS }],
  'CollectionInTransaction.list': [ofUsersIn('list'), [options()], { ...KEY_BOUNDS, ...CURSOR }],
  'CollectionInTransaction.page': [ofUsersIn('page'), [options()], { ...KEY_BOUNDS, ...CURSOR }],
  'CollectionInTransaction.count': [ofUsersIn('count'), [options()], KEY_BOUNDS],
  'CollectionInTransaction.index': [ofUsersIn('index'), ['name'], {}],
  'IndexReader.get': [ofIndexIn('get'), ['ada', options()], { 0: [''] }],
  'IndexReader.list': [ofIndexIn('list'), [options()], { ...INDEX_BOUNDS, ...CURSOR }],
  'IndexReader.page': [ofIndexIn('page'), [options()], { ...INDEX_BOUNDS, ...CURSOR }],
  'IndexReader.count': [ofIndexIn('count'), [options()], INDEX_BOUNDS],
};

/** Opens a store that gives every call something to change. */
export async function openFilled() {
  const store = await open(':memory:');
  await store.put('k', 'old');
  await store.put('tenant/k', 'old');
  await users(store).put('ada', { name: 'ada' });
  await users(store).index('name').build();
  await queue(store).add(1, { id: 'job', delayMs: 60_000 });
  return store;
}
