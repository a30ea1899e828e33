/** The names and types of the simulator's options. A misspelled one would let a test pass without its faults or checks. */

import { type OptionTable, type OptionTypes, optionsProblem } from '../../kernel/options.ts';
import { invalidArgument, requireOptions } from '../../kernel/require-options.ts';
import type { Spec } from '../../kernel/spec.ts';
import { describe } from '../../kernel/text/describe-value.ts';
import type { AimedFault, MessageFault, MessageSelector } from './aimed-faults.ts';
import type { Fault } from './faults.ts';
import type { ClockOptions, Delay, DiskOptions, LinkOptions, SimulationOptions } from './options.ts';

const SIMULATION: OptionTypes<SimulationOptions> = {
  seed: 'number',
  nodes: 'map',
  clients: 'map',
  network: 'object',
  disk: 'object',
  clocks: 'object',
  machine: 'function',
  domains: 'object',
  roles: 'object',
  faults: 'array',
  aimedFaults: 'array',
  aimedUntilMs: 'number',
  observer: 'object',
  invariants: 'object',
  spec: 'object',
  checkEverySteps: 'number',
  onRoom: 'function',
  onOutput: 'function',
  paranoid: 'boolean',
  checkDeterminism: 'boolean',
  repeatSteps: 'boolean',
  relays: 'boolean',
  record: 'boolean',
  subject: 'string',
  about: 'custom',
  repro: 'function',
};
const LINK: OptionTypes<LinkOptions> = {
  latency: 'object',
  loss: 'number',
  duplication: 'number',
  corruption: 'number',
  fifo: 'boolean',
  bytesPerSecond: 'number',
  queueBytesMax: 'number',
};
const DISK: OptionTypes<DiskOptions> = {
  sync: 'object',
  flush: 'object',
  bytesPerSecond: 'number',
  survival: 'number',
  tornWrites: 'number',
  waitChance: 'number',
};
const CLOCKS: OptionTypes<ClockOptions> = { epochMs: 'number', skewMs: 'number', driftPpm: 'number' };
const DELAY: OptionTypes<Delay> = { minMs: 'number', meanMs: 'number', maxMs: 'number' };
const SPEC: OptionTypes<Spec> = {
  invariants: 'object',
  steps: 'object',
  goals: 'object',
  eventually: 'object',
};
const SELECTOR: OptionTypes<MessageSelector> = { nth: 'number', type: 'string', from: 'string', to: 'string' };

type FaultTables<F extends { readonly type: string }> = {
  readonly [Type in F['type']]: OptionTypes<Omit<Extract<F, { type: Type }>, 'type' | 'atMs'>>;
};

const ON_NODES = { nodes: 'array', forMs: 'number' } as const;
const ON_LINKS = { links: 'array', forMs: 'number' } as const;
const FAULTS: FaultTables<Fault> = {
  crash: ON_NODES,
  pause: ON_NODES,
  partition: ON_LINKS,
  degrade: { ...ON_LINKS, loss: 'number', extraMs: 'number', bytesPerSecond: 'number' },
  hold: { ...ON_LINKS, share: 'number' },
  disconnect: { links: 'array' },
  slow: { ...ON_NODES, stepMs: 'number', bytesPerSecond: 'number' },
  slowReceiver: { ...ON_NODES, bytesPerSecond: 'number' },
  limitMemory: { ...ON_NODES, bytesMax: 'number' },
  slowDisk: { ...ON_NODES, factor: 'number' },
  stallDisk: ON_NODES,
  fillDisk: ON_NODES,
  rotDisk: { nodes: 'array' },
  driftClock: { nodes: 'array', driftPpm: 'number' },
  jumpClock: { nodes: 'array', byMs: 'number' },
};
const MESSAGE_FAULTS: FaultTables<MessageFault> = {
  drop: { message: 'object' },
  delay: { message: 'object', forMs: 'number' },
  duplicate: { message: 'object', forMs: 'number' },
  corrupt: { message: 'object', variant: 'number' },
};

/** Leaves `faults` to `scheduleFault`. */
export function checkSimulationOptions(options: SimulationOptions): void {
  requireOptions('new Simulation()', options, SIMULATION);
  const { network = {}, disk, clocks, spec, aimedFaults = [] } = options;
  checkLinkOptions('"network"', network, { links: 'array', mishaps: 'array' });
  for (const link of network.links ?? []) checkLinkOptions('a link', link, { from: 'string', to: 'string' });
  requireOptions('"disk"', disk, DISK);
  requireOptions('"sync"', disk?.sync, DELAY);
  requireOptions('"flush"', disk?.flush, DELAY);
  requireOptions('"clocks"', clocks, CLOCKS);
  requireOptions('"spec"', spec, SPEC);
  for (const fault of aimedFaults) checkAimedFault(fault);
}

export function checkLinkOptions(subject: string, options: Partial<LinkOptions>, others: OptionTable = {}): void {
  requireOptions(subject, options, { ...LINK, ...others });
  requireOptions('"latency"', options.latency, DELAY);
}

/**
 * Returns the message with which a fault is refused, or null if its type is known and has these fields.
 * @param timing  the fields that say when the fault starts
 */
export function faultProblem(
  fault: { readonly type: string } | null | undefined,
  timing: OptionTable,
  tables: Readonly<Record<string, OptionTable>> = FAULTS,
): string | null {
  const type = fault?.type;
  if (type === undefined || !Object.hasOwn(tables, type))
    return `the type of a fault must be one of ${Object.keys(tables).join(', ')}: got ${describe(type)}`;
  return optionsProblem(`a fault of the type "${type}"`, fault, { type: 'string', ...timing, ...tables[type] });
}

function checkAimedFault(fault: AimedFault): void {
  const trigger: OptionTable = Object.hasOwn(MESSAGE_FAULTS, fault?.type)
    ? {}
    : { afterStep: 'number', afterMessage: 'object' };
  const problem = faultProblem(fault, trigger, { ...FAULTS, ...MESSAGE_FAULTS });
  if (problem !== null) throw invalidArgument(problem);
  if ('message' in fault) requireOptions('"message"', fault.message, SELECTOR);
  if ('afterMessage' in fault) requireOptions('"afterMessage"', fault.afterMessage, SELECTOR);
}
