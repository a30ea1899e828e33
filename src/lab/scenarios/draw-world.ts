import type { Random } from '../../kernel/random.ts';
import type { AimedFault } from '../../runtimes/sim/aimed-faults.ts';
import { EVERY_NODE, nodesOfDomains, nodesWithin } from '../../runtimes/sim/domains.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';
import type { ClockOptions, DiskOptions, NetworkOptions } from '../../runtimes/sim/options.ts';
import { logUniform, swarm, withoutKinds } from '../../runtimes/sim/swarm.ts';
import { type CrashLimits, withinCrashLimits } from './crash-limits.ts';
import { ScenarioError } from './fields.ts';
import type { Protocol } from './protocol.ts';
import type { RepeatedFault, Setting } from './setting.ts';

/**
 * The simulated environment of one run: the settings and faults that the scenario lists, plus those generated from the
 * seed.
 */
export interface DrawnWorld {
  readonly network: NetworkOptions;
  readonly disk: Partial<DiskOptions>;
  readonly clocks: Partial<ClockOptions>;
  readonly faults: readonly Fault[];
  /** Faults that are aimed at a step or a message. They start and end within the plan's duration. Default: none. */
  readonly aimedFaults?: readonly AimedFault[];
}

/** Returns the limits that a scenario sets on generated crashes, with the defaults for those that it does not set. */
export function crashLimitsOf(
  { swarm, domains }: Setting,
  protocol: Protocol,
  defaults: Partial<CrashLimits> = {},
): CrashLimits {
  const { crashing = [EVERY_NODE], crashesMax = Number.POSITIVE_INFINITY } = { ...defaults, ...swarm };
  const nodes = [...protocol.nodes.keys()];
  const role = swarm?.crashing?.find((name) => !nodes.includes(name) && Object.hasOwn(protocol.roles, name));
  if (role !== undefined) throw new ScenarioError(`swarm.crashing must list nodes or domains: '${role}' is a role`);
  if (crashing.includes(EVERY_NODE)) return { crashing: nodes, crashesMax };
  return { crashing: crashing.flatMap((name) => nodesWithin(name, domains, nodes)), crashesMax };
}

/** @param aimedCrashes  number of crashes that are aimed at steps and messages, which count towards the crash limit */
export function drawWorld(setting: Setting, protocol: Protocol, random: Random, aimedCrashes = 0): DrawnWorld {
  const { swarm: bounds, durationMs, network, disk, clocks } = setting;
  const listed = setting.faults.flatMap(({ fault, everyMs }) =>
    'atMs' in fault ? repeated({ fault, everyMs }, durationMs) : [],
  );
  const aimedFaults = setting.faults.flatMap(({ fault }) => ('atMs' in fault ? [] : [fault]));
  const faults = [...listed, ...(protocol.drawFaults?.(random.fork('protocol'), durationMs) ?? [])];
  const given = { network, disk, clocks, faults, ...(aimedFaults.length > 0 && { aimedFaults }) };
  const without = [...setting.without, ...protocol.without];
  if (bounds === null) return withoutKinds(given, without);
  const nodes = [...protocol.nodes.keys()];
  const domains = nodesOfDomains(setting.domains, nodes);
  const { driftPpm } = protocol;
  const { crashing: _crashing, crashesMax: _crashesMax, aimedFaultsMax: _aimed, ...swarmBounds } = bounds;
  const drawn = swarm(random, { driftPpm, ...swarmBounds, nodes, domains, faultsUntilMs: durationMs });
  const { crashing, crashesMax } = crashLimitsOf(setting, protocol);
  const corruption = protocol.toleratesCorruption && { corruption: drawCorruption(random.fork('corruption')) };
  return withoutKinds(
    {
      ...given,
      network: { ...drawn.network, ...corruption, ...network },
      disk: { ...drawn.disk, ...disk },
      clocks: { ...drawn.clocks, ...clocks },
      faults: [
        ...withinCrashLimits(drawn.faults, { crashing, crashesMax: crashesMax - aimedCrashes }),
        ...given.faults,
      ],
    },
    without,
  );
}

function drawCorruption(random: Random): number {
  return random.chance(0.5) ? 0 : logUniform(random, 0.001, 0.2);
}

function repeated({ fault, everyMs }: RepeatedFault, untilMs: number): Fault[] {
  if (everyMs === null) return [fault];
  const faults: Fault[] = [];
  for (let { atMs } = fault; atMs < untilMs; atMs += everyMs) faults.push({ ...fault, atMs });
  return faults;
}
