/**
 * The rule for options, for the public calls of `coterie/testing`, `rpc`, `sim`, `check` and `host`. Each option that a
 * call lists gets `undefined`, `''`, null, 0 and a value of the wrong type. The table lists what is accepted.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import * as check from '../../src/exports/check.ts';
import { Host } from '../../src/exports/host.ts';
import { Process, Random } from '../../src/exports/kernel.ts';
import * as rpc from '../../src/exports/rpc.ts';
import { DEFAULT_LINK, Simulation, scheduleFault, swarm } from '../../src/exports/sim.ts';
import { simulate } from '../../src/exports/testing.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';

interface Call {
  readonly run: (options: never) => unknown;
  /** The options that have no default. Every other one accepts `undefined`. */
  readonly required?: Readonly<Record<string, unknown>>;
  /** The names of the options that accept each value, separated by spaces. */
  readonly empty?: string;
  readonly null?: string;
  readonly zero?: string;
  readonly any?: string;
}

const VALUES = { empty: '', null: null, zero: 0, any: Symbol('of the wrong type') };
/** The codes of `OptionError` for a value that has the right type, but is out of range. */
const REFUSALS = ['invalidArgument', 'badAgreement', 'cacheTooSmall', 'outOfRange'];

const directory = temporaryDirectory();
const newPath = pathsIn(directory);
const program = join(directory, 'program.js');
writeFileSync(program, '');

class Idle extends Process {
  onMessage() {}
}
const definition = () => new Idle();
const nodes = new Map([['a', definition]]);
const model = check.processModel({ nodes });
const ignore = () => {};

const udp = { host: '127.0.0.1', port: 0 };
const names = new rpc.NameTable();
const server = await rpc.RpcServer.open({ listen: { udp }, directory: null, services: [rpc.namingService(names)] });
const at = server.endpoint('udp');
names.keep(rpc.Naming.typeName, rpc.formatEndpoint(at));
const client = await rpc.RpcClient.open({ server: at });
after(() => Promise.all([client.close(), server.close()]));
const handlers = { register: ignore, unregister: ignore, lookup: ignore };

const closing = async (opening) => (await opening).close();
const simulated = (options, test = async () => {}) => simulate({ seed: 1, members: 0, faults: [], ...options }, test);
const simulation = (options = {}) => new Simulation({ seed: 1, nodes, ...options });
const openClient = (options) => closing(rpc.RpcClient.open({ server: at, ...options }));
const HOST = { node: 'a', cluster: 'c', directory: null, definition, listen: null, peers: new Map() };
const openHost = (options) => closing(Host.open({ ...HOST, onOutput: ignore, onFatal: ignore, ...options }));
const CRASH = { type: 'crash', atMs: 1, nodes: ['a'], forMs: 1 };
const LINK_NUMBERS = 'loss duplication corruption bytesPerSecond queueBytesMax';

const CALLS: Record<string, Call> = {
  simulate: {
    run: (options) => simulate(options, async () => {}),
    required: { members: 0 },
    zero: 'seed members withinMs',
  },
  'simulate: faultPoints': { run: (faultPoints) => simulated({ faultPoints }) },
  'simulate: a fault': {
    run: (fault) => simulated({ members: 1, faults: [fault] }),
    required: CRASH,
    zero: 'atMs forMs',
  },
  'cluster.start': {
    run: (options) =>
      simulated({ shrink: false, trace: newPath() }, ({ start }) => start('web', program, options)).catch((error) => {
        throw error.cause;
      }),
    empty: 'cwd',
  },

  'RpcClient.open': { run: (options) => closing(rpc.RpcClient.open(options)), required: { server: at } },
  'RpcClient.open: agreement': { run: (agreement) => openClient({ agreement }), zero: 'propagationMsMax driftMax' },
  'RpcClient.open: retry': { run: (retry) => openClient({ agreement: { retry } }), zero: 'backoff jitter' },
  'RpcClient.open: identity': {
    run: (identity) => openClient({ identity }),
    required: { name: 'ann', directory: newPath() },
    empty: 'name',
  },
  'RpcServer.open': {
    run: (options) => closing(rpc.RpcServer.open(options)),
    required: { listen: { udp }, directory: null, services: [] },
    null: 'directory',
  },
  'RpcServer.open: listen': {
    run: (listen) => closing(rpc.RpcServer.open({ listen, directory: null, services: [] })),
    required: { udp },
  },
  'a call of a stub': {
    run: (options) => rpc.createClient(rpc.Naming, client).lookup({ service: 'a' }, options),
    zero: 'timeoutMs',
  },
  createService: { run: (options) => rpc.createService(rpc.Naming, handlers, options), zero: 'replyBytesMax' },
  'createService: replyBytesMaxOf': {
    run: (replyBytesMaxOf) => rpc.createService(rpc.Naming, handlers, { replyBytesMaxOf }),
    zero: 'register unregister lookup',
  },
  openByName: { run: (options) => closing(rpc.openByName(rpc.Naming, options)), required: { naming: at } },
  'Registration.open': {
    run: (options) => closing(rpc.Registration.open(client, options)),
    required: { service: rpc.KeyValue, at },
    zero: 'lifetimeMs',
  },

  Simulation: {
    run: (options) => new Simulation(options).run(),
    required: { seed: 1, nodes },
    empty: 'subject',
    zero: 'seed aimedUntilMs checkEverySteps',
    any: 'about',
  },
  'Simulation: network': { run: (network) => simulation({ network }), zero: LINK_NUMBERS },
  'Simulation: a link': {
    run: (link) => simulation({ network: { links: [link] } }),
    empty: 'from to',
    zero: LINK_NUMBERS,
  },
  'Simulation: latency': {
    run: (latency) => simulation({ network: { latency } }),
    required: { ...DEFAULT_LINK.latency },
    zero: 'minMs meanMs maxMs',
  },
  'Simulation: disk': { run: (disk) => simulation({ disk }), zero: 'bytesPerSecond survival tornWrites waitChance' },
  'Simulation: clocks': { run: (clocks) => simulation({ clocks }).run(), zero: 'epochMs skewMs driftPpm' },
  'Simulation: spec': { run: (spec) => simulation({ spec }).run() },
  'Simulation: an aimed fault': {
    run: (fault) => simulation({ aimedFaults: [fault] }),
    required: { type: 'drop', message: { nth: 1 } },
  },
  'Simulation.run': { run: (limits) => simulation().run(limits), zero: 'untilMs steps' },
  'Simulation.configureNetwork': { run: (changes) => simulation().configureNetwork(changes), zero: LINK_NUMBERS },
  'Simulation.degrade': {
    run: (degradation) => simulation().degrade([], degradation),
    required: { loss: 0, extraMs: 1 },
    zero: 'loss extraMs bytesPerSecond',
  },
  'Simulation.slow': {
    run: (slowness) => simulation().slow('a', slowness),
    required: { stepMs: 1 },
    zero: 'stepMs bytesPerSecond',
  },
  scheduleFault: { run: (fault) => scheduleFault(simulation(), fault), required: CRASH, zero: 'atMs forMs' },
  swarm: {
    run: (bounds) => swarm(new Random(1), bounds),
    required: { nodes: ['a', 'b'], faultsUntilMs: 100, driftPpm: 1 },
    zero: 'faultsUntilMs driftPpm skewMs jumpMs longestMs rottenDisksMax',
  },

  explore: { run: (options) => check.explore(model, options) },
  exploration: { run: (options) => check.exploration(model, options) },
  'explore: limits': { run: (limits) => check.explore(model, { limits, clock: () => 0 }), zero: 'states depth ms' },
  'explore: search': {
    run: (search) => check.explore(model, { search }),
    required: { type: 'walk', seed: 1, walks: 1 },
    empty: 'seed',
    zero: 'seed walks',
  },
  processModel: { run: (options) => check.processModel(options), required: { nodes }, empty: 'listener' },
  'processModel: budgets': {
    run: (budgets) => check.processModel({ nodes, budgets }),
    zero: 'crashes drops duplicates partitions corruptions timers',
  },
  'processModel: quiescent': { run: (quiescent) => check.processModel({ nodes, quiescent }) },
  external: { run: (options) => check.external({}, options) },
  checkLinearizability: { run: (limits) => check.checkLinearizability([], check.register, limits), zero: 'placements' },
  checkSequentialConsistency: {
    run: (limits) => check.checkSequentialConsistency([], check.keyValue, limits),
    any: 'initial',
  },
  checkCausalConsistency: { run: (limits) => check.checkCausalConsistency([], 'causal', limits), any: 'initial' },
  checkSessionGuarantee: {
    run: (options) => check.checkSessionGuarantee([], 'monotonic-reads', options),
    any: 'initial',
  },
  checkIsolation: { run: (limits) => check.checkIsolation([], 'serializable', limits) },

  'Host.open': {
    run: (options) => closing(Host.open(options)),
    required: { ...HOST, onOutput: ignore, onFatal: ignore },
    empty: 'node cluster clusterId door',
    null: 'directory listen',
    zero: 'connectMsMax segmentBytes frameBytesMax queueBytesMax',
  },
  'Host.open: recording': {
    run: (recording) => openHost({ recording }),
    required: { directory: newPath(), bytesMax: 1 << 20, subject: 'idle' },
    empty: 'subject',
    zero: 'bytesMax',
  },
};

async function errorOf(run: Call['run'], options: unknown) {
  try {
    await run(options);
    return null;
  } catch (error) {
    return error;
  }
}

describe('options', () => {
  for (const [title, { run, required = {}, ...accepted }] of Object.entries(CALLS)) {
    test(`${title} refuses an unknown option and a wrong type, and takes undefined for the default`, async (t) => {
      t.mock.method(console, 'log', ignore);
      const unknown = await errorOf(run, { ...required, noSuchOption: 1 });
      assert.equal(unknown?.code, 'invalidArgument');
      const [, listed] = /has no option "noSuchOption"\. Valid options: (.+)$/.exec(unknown.message) ?? [];
      assert.ok(listed, unknown.message);
      for (const value of Object.values(VALUES)) assert.equal((await errorOf(run, value))?.code, 'invalidArgument');

      const options = listed.split(', ');
      const defaults = Object.fromEntries(options.map((name) => [name, undefined]));
      assert.equal(await errorOf(run, { ...defaults, ...required }), null);
      for (const [kind, value] of Object.entries(VALUES)) {
        const found = [];
        for (const name of options) {
          if (!REFUSALS.includes((await errorOf(run, { ...required, [name]: value }))?.code)) found.push(name);
        }
        const expected = new Set(`${accepted[kind] ?? ''} ${accepted.any ?? ''}`.match(/\w+/g));
        assert.deepEqual({ [kind]: found.sort() }, { [kind]: [...expected].sort() });
      }
    });
  }

  test('the transports that request-reply does not have are refused, so that a program does not use UDP unawares', async () => {
    await assert.rejects(openClient({ transport: 'tcp' }), { name: 'OptionError', code: 'invalidArgument' });
    const opening = rpc.RpcServer.open({ listen: { udp, tcp: udp }, directory: null, services: [] });
    await assert.rejects(opening, { code: 'invalidArgument', message: /no option "tcp"\. Valid options: udp$/ });
  });

  test('a simulation whose options are undefined runs as one without them', () => {
    class Pinging extends Process {
      onStart() {
        this.persist(1);
        this.send('b', { type: 'ping' });
      }
      onMessage() {}
    }
    const traceWith = (options) => {
      const pair = new Map(['a', 'b'].map((node) => [node, () => new Pinging()]));
      const recorded = simulation({ nodes: pair, record: true, ...options });
      recorded.configureNetwork(options.network?.links[0] ?? {});
      recorded.run();
      return recorded.trace.steps;
    };
    const link = { latency: undefined, loss: undefined, bytesPerSecond: undefined };
    const disk = { sync: undefined, survival: undefined };
    const clocks = { epochMs: undefined, skewMs: undefined, driftPpm: undefined };
    assert.deepEqual(traceWith({ network: { ...link, links: [link] }, disk, clocks }), traceWith({}));
  });
});
