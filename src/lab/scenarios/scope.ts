import { counted, grouped } from '../../runtimes/check/describe.ts';
import { DEFAULT_LINK } from '../../runtimes/sim/options.ts';
import { ALL_FAULT_KINDS, type FaultKind, isOfKinds } from '../../runtimes/sim/swarm.ts';
import type { Outcome, Plan } from './trial.ts';

/** What the seeds of a simulation have tried. A verdict says nothing about other faults, or larger or longer runs. */
export class SeedScope {
  /** For each kind of fault, the number of seeds in which it occurred. */
  readonly #seedsByKind = new Map<FaultKind, number>();
  #hasPlannedFaults = false;
  #nodesMax = 0;
  #crashesMax = 0;
  #faultPhaseMsMax = 0;
  #healsWithinMs = 0;

  /** @param nodes  number of nodes in this seed's system */
  add(plan: Plan, outcome: Outcome, nodes: number): void {
    for (const kind of ALL_FAULT_KINDS) {
      if (occurred(kind, plan, outcome)) this.#seedsByKind.set(kind, (this.#seedsByKind.get(kind) ?? 0) + 1);
    }
    this.#hasPlannedFaults ||= plan.faults.length > 0 || outcome.aimedFaults.length > 0;
    this.#nodesMax = Math.max(this.#nodesMax, nodes);
    this.#crashesMax = Math.max(this.#crashesMax, outcome.statistics.crashes);
    this.#faultPhaseMsMax = Math.max(this.#faultPhaseMsMax, Math.ceil(plan.durationMs));
    this.#healsWithinMs = plan.healsWithinMs;
  }

  /** Whether a seed had a fault, even one without an effect, such as a memory limit that no node reached. */
  get hasFaults(): boolean {
    return this.#hasPlannedFaults || this.hasEffects;
  }

  /** Whether any fault had an effect. Reordering does not count, because a network without faults reorders messages too. */
  get hasEffects(): boolean {
    return this.#tried().some((kind) => kind !== 'reordering');
  }

  #tried(): FaultKind[] {
    return ALL_FAULT_KINDS.filter((kind) => this.#seedsByKind.has(kind));
  }

  #notTried(): FaultKind[] {
    return ALL_FAULT_KINDS.filter((kind) => !this.#seedsByKind.has(kind));
  }

  /** Returns the fields for a JSON report. `faultsTried` maps each kind to its number of seeds. */
  fields(): Record<string, unknown> {
    return {
      faultsTried: Object.fromEntries(this.#tried().map((kind) => [kind, this.#seedsByKind.get(kind)])),
      faultsNotTried: this.#notTried(),
      bounds: {
        nodes: this.#nodesMax,
        crashes: this.#crashesMax,
        durationMs: this.#faultPhaseMsMax,
        healsWithinMs: this.#healsWithinMs,
      },
    };
  }

  /** Returns indented lines for a text report. */
  describe(): string {
    const phases = `${grouped(this.#faultPhaseMsMax)} ms of workload and faults, then ${grouped(this.#healsWithinMs)} ms to recover`;
    const crashes =
      this.#crashesMax === 0 ? '' : `, ${grouped(this.#crashesMax)} ${this.#crashesMax === 1 ? 'crash' : 'crashes'}`;
    const lines = [
      ...this.#describeFaults(),
      `bounds, per seed: up to ${counted(this.#nodesMax, 'node')}${crashes} and ${phases}`,
    ];
    return lines.map((line) => `  ${line}\n`).join('');
  }

  #describeFaults(): string[] {
    if (!this.hasEffects) {
      const reordering = this.#seedsByKind.has('reordering') ? ', other than reordered messages' : '';
      return [`${this.#hasPlannedFaults ? 'no fault had an effect' : 'no faults were tried'}${reordering}`];
    }
    const notTried = this.#notTried();
    const tried = `faults tried: ${this.#tried().join(', ')}`;
    return notTried.length > 0 ? [tried, `not tried: ${notTried.join(', ')}`] : [tried];
  }
}

/** Whether a run had a kind of fault. A probability of loss is not enough: a message must have been lost. */
function occurred(kind: FaultKind, plan: Plan, { statistics, aimedFaults }: Outcome): boolean {
  const { network, clocks } = plan;
  const isPlanned = (): boolean =>
    [...plan.faults, ...aimedFaults.map(({ fault }) => fault)].some(({ type }) => isOfKinds(type, [kind]));
  switch (kind) {
    case 'crashes':
      return statistics.crashes > 0;
    case 'drops':
      return statistics.lost + statistics.cut + statistics.broken > 0;
    case 'duplicates':
      return statistics.duplicated > 0;
    case 'corruptions':
      return statistics.corrupted > 0;
    case 'reordering':
      return statistics.reordered > 0;
    case 'delays': {
      const links = [network, ...(network.links ?? [])];
      return isPlanned() || links.some(({ latency }) => (latency?.maxMs ?? 0) > DEFAULT_LINK.latency.maxMs);
    }
    case 'clocks':
      return isPlanned() || (clocks.skewMs ?? 0) > 0 || (clocks.driftPpm ?? 0) > 0;
    case 'pauses':
    case 'partitions':
    case 'disks':
      return isPlanned();
    default:
      return kind satisfies never;
  }
}
