import { type AnyProcess, nodeOf, Random } from '../../src/exports/kernel.ts';
import { Simulation, type Statistics, swarm } from '../../src/exports/sim.ts';
import {
  DEFAULT_AGREEMENT,
  type Ledger,
  type Outcome,
  requestReplySpec,
  type Semantics,
  type ServerOutput,
} from '../../src/protocols/request-reply/protocol.ts';
import {
  callMessage,
  nameOf,
  observe,
  observeOutput,
  SERVER,
  SessionServer,
  type SystemOptions,
  systemOf,
} from './system.ts';

export interface SimulatedCalls extends SystemOptions {
  /** A datagram can take so long; by default as long as is agreed. */
  readonly networkMsMax?: number;
  readonly semantics?: readonly Semantics[];
  /** Called with the server after every step in which it may have changed. */
  readonly onServer?: (server: AnyProcess) => void;
}

export interface RunOfCalls {
  readonly ledger: Ledger;
  readonly statistics: Statistics;
  readonly wrong: string | null;
}

const CLIENTS = ['c', 'd'];
const CALLS = 100;
const UNTIL_MS = 20_000;

/** Two clients call one server, for one seed, under every fault at once. */
export function runCalls(seed: number, options: SimulatedCalls): RunOfCalls {
  const { semantics = ['atMostOnce'], onServer } = options;
  const { propagationMsMax, driftMax } = { ...DEFAULT_AGREEMENT, ...options.agreement };
  const random = new Random(seed).fork('calls');
  const drawn = swarm(new Random(seed).fork('swarm'), {
    nodes: [...CLIENTS, nodeOf(SERVER)],
    faultsUntilMs: UNTIL_MS,
    driftPpm: driftMax * 1e6,
    longestMs: 4_000,
    fifo: false,
  });
  let ledger: Ledger = {};
  const simulation = new Simulation({
    seed,
    nodes: systemOf(options, CLIENTS),
    ...drawn,
    network: {
      latency: { minMs: 0.1, meanMs: random.pick([1, 20, 200]), maxMs: options.networkMsMax ?? propagationMsMax },
      loss: random.pick([0, 0.05, 0.3]),
      duplication: random.pick([0.05, 0.3]),
      fifo: false,
    },
    onOutput: (output, { from }) => {
      ledger = observeOutput(ledger, from, output as Outcome | ServerOutput);
      const server = simulation.process(SERVER);
      if (server !== undefined) onServer?.(server);
    },
  });
  for (let call = 1; call <= CALLS; call += 1) {
    const [client, kind] = [random.pick(CLIENTS), random.pick(semantics)];
    simulation.at(random.between(0, UNTIL_MS), () => {
      if (!simulation.isUp(client)) return;
      ledger = observe(ledger, nameOf(client, call), () => ({ semantics: kind }));
      simulation.deliver(client, '', callMessage(client, call, kind));
    });
  }
  simulation.run({ untilMs: 3 * UNTIL_MS });
  const server = simulation.process(SERVER);
  if (server instanceof SessionServer) {
    // A crash may have swallowed that it executed a call, but not what it wrote down.
    for (const name of server.executed) {
      ledger = observe(ledger, name, ({ executions }) => ({ executions: Math.max(1, executions) }));
    }
  }
  const wrong = Object.values(requestReplySpec).map((check) => check(ledger));
  return { ledger, statistics: simulation.statistics, wrong: wrong.find((each) => each !== null) ?? null };
}
