/**
 * Deploys a service as an orchestrator would, with random choices and faults. It knows only what an orchestrator knows:
 * whether `open` has resolved or `/readyz` succeeds, and whether a process has exited.
 */
import type { Random } from '../../../src/kernel/random.ts';
import { type Exit, Host, type World } from './host.ts';

const POLL_MS = 100;
/**
 * Timeout for a host to become ready. It exceeds the longest stall plus the minute after which a silent member is
 * presumed dead.
 */
const READY_MS_MAX = 200_000;
/** The grace period that the manual recommends. */
const RECOMMENDED_GRACE_MS = 90_000;
/** Time allowed for the leader to react after the last host has stopped. */
const SETTLE_MS = 4_000;
/** A stall that outlasts both the timeout of a close, and the time for which a silent successor is kept. */
const LONG_STALL_MS = 70_000;
const STRATEGIES = ['start first', 'start all first', 'stop first', 'restart'] as const;

export interface Plan {
  readonly instances: readonly string[];
  readonly strategies: readonly (typeof STRATEGIES)[number][];
  readonly waitsFor: 'open' | 'readyz';
  readonly graceMs: number;
  /** Probability of a stall at each step of a deploy. The other chances are per step too. */
  readonly stallChance: number;
  readonly crashChance: number;
  readonly wipeChance: number;
  readonly rollbackChance: number;
}

export function randomPlan(random: Random, isSharded: boolean): Plan {
  const count = random.pick(isSharded ? [3, 3, 3, 3, 4] : [1, 2, 3, 3, 3, 3, 3, 3, 3, 5]);
  // Fewer than three instances tolerate no failure.
  const strategies = STRATEGIES.filter((strategy) => count >= 3 || strategy !== 'stop first');
  return {
    instances: [...'abcde'].slice(0, count),
    strategies: Array.from({ length: random.pick([1, 1, 2]) }, () => random.pick(strategies)),
    waitsFor: random.pick(['open', 'readyz']),
    graceMs: random.chance(0.7) ? RECOMMENDED_GRACE_MS : random.pick([0, 2_000, 10_000, 30_000]),
    stallChance: random.pick([0, 0.3, 0.7]),
    crashChance: random.pick([0, 0, 0.4]),
    wipeChance: count >= 3 ? random.pick([0, 0.2]) : 0,
    rollbackChance: random.pick([0, 0.3]),
  };
}

/** Why a member no longer runs. */
export interface Departure {
  readonly cause: Exit | 'wiped' | 'refused';
  /** Whether the supervisor stopped other hosts at the same time. */
  readonly isTogether?: boolean;
}

export interface Refusal {
  readonly error: Error & { readonly code?: string };
  /** The host's longest stall. Like `hasCrashed`, it omits faults that were over before a newer host started. */
  readonly stallMs: number;
  readonly hasCrashed: boolean;
  /** Whether a newer host had been started for the instance. */
  readonly isOutdated: boolean;
  /** Whether this is the instance's newest host, and was started while an older one was running. */
  readonly isSuccessor: boolean;
}

export class StuckError extends Error {}

export class Supervisor {
  readonly hosts: Host[] = [];
  /** Why each stopped member no longer runs, by member name. */
  readonly departures = new Map<string, Departure>();
  readonly refusals: Refusal[] = [];
  readonly #plan: Plan;
  readonly #world: World;
  /** For each instance, the host that is listed in the `cluster` option of newly started hosts. */
  readonly listed = new Map<string, Host>();
  readonly #crashed = new Set<Host>();
  #hasFaults = false;

  constructor(plan: Plan, world: World) {
    this.#plan = plan;
    this.#world = world;
  }

  /** The hosts that are running and have not been told to stop. */
  get running(): Host[] {
    return this.hosts.filter(({ state }) => state === 'opening' || state === 'open');
  }

  async install(): Promise<void> {
    for (const instance of this.#plan.instances) await this.#addHost(instance);
    for (const host of this.hosts) this.start(host);
    await this.#untilReady();
  }

  /** @throws StuckError  if a host does not become ready */
  async deploy(): Promise<void> {
    this.#hasFaults = true;
    try {
      for (const strategy of this.#plan.strategies) {
        this.#world.log(`deploy: ${strategy}`);
        const old = this.#world.random.shuffle([...this.listed.values()]);
        if (strategy === 'start all first') await this.#startFirst(old);
        if (strategy === 'start first') for (const host of old) await this.#startFirst([host]);
        if (strategy === 'stop first') for (const host of old) await this.#stopFirst(host);
        if (strategy === 'restart') for (const host of old) await this.#restart(host);
        await this.#world.time.sleep(this.#world.random.exponential(500));
      }
    } finally {
      this.#hasFaults = false;
    }
    await this.#world.time.sleep(SETTLE_MS);
    await this.#untilReady();
  }

  start(host: Host): void {
    const cluster = new Map(Array.from(this.listed, ([instance, { address }]) => [instance, address]));
    // `cluster` must list a running instance, so a single instance lists its other host under a spare name.
    if (cluster.size === 1) for (const other of this.running) cluster.set('old', other.address);
    host.start(cluster.set(host.instance, host.address));
    this.#injectFaults();
  }

  async #startFirst(old: readonly Host[]): Promise<void> {
    const { random, time } = this.#world;
    const added: Host[] = [];
    for (const { instance } of old) {
      await this.#untilReady();
      added.push(await this.#addHost(instance));
      this.start(added.at(-1));
      if (!random.chance(this.#plan.rollbackChance)) continue;
      await time.sleep(random.exponential(1_000));
      return this.#rollBack(added, old);
    }
    await this.#untilReady();
    if (random.chance(0.3)) await time.sleep(random.between(0, 4_000)); // both releases serve for a while
    await this.#untilReady();
    await this.#stop(old);
  }

  /** Stops the new hosts, whether or not they are ready. */
  async #rollBack(added: readonly Host[], old: readonly Host[]): Promise<void> {
    await this.#untilReady(added);
    this.#world.log('rollback');
    const kept = old.filter(({ state }) => state !== 'stopped');
    for (const host of kept) this.listed.set(host.instance, host);
    await this.#stop(added.filter((host) => this.listed.get(host.instance) !== host));
  }

  async #stopFirst(old: Host): Promise<void> {
    const { random, time } = this.#world;
    await this.#untilReady();
    await this.#stop([old]);
    await time.sleep(random.exponential(500));
    const host = random.chance(0.3) ? old : await this.#addHost(old.instance);
    host.data = null;
    this.start(host);
    if (random.chance(this.#plan.rollbackChance)) await this.#stopFirst(host); // a rollback replaces the host again
  }

  async #restart(host: Host): Promise<void> {
    await this.#untilReady();
    await this.#stop([host]);
    await this.#world.time.sleep(this.#world.random.exponential(500));
    this.start(host);
  }

  async #addHost(instance: string): Promise<Host> {
    const host = new Host(`host-${instance}${this.hosts.length}`, instance, this.#world);
    const older = this.running.filter((other) => other.instance === instance);
    for (const other of older) this.#forgetPastFaults(other);
    host.onFailed = (error) => {
      const isOutdated = this.hosts.findLast((other) => other.instance === instance) !== host;
      const isSuccessor = older.length > 0 && !isOutdated;
      const hasCrashed = this.#crashed.has(host);
      this.refusals.push({ error, stallMs: host.longestStallMs, isOutdated, isSuccessor, hasCrashed });
      // erase and restart, as the error message advises
      void this.#world.time.sleep(0).then(() => this.#eraseAndRestart(host, 'refused'));
    };
    this.hosts.push(host);
    await this.#world.time.sleep(1);
    this.listed.set(instance, host);
    return host;
  }

  /**
   * Clears a host's past faults, because a fault from which it has recovered does not justify its eviction by a later
   * host.
   */
  #forgetPastFaults(host: Host): void {
    if (host.state !== 'open' || host.stalledAtMs !== null) return;
    host.longestStallMs = 0;
    this.#crashed.delete(host);
  }

  async #stop(hosts: readonly Host[]): Promise<void> {
    this.#injectFaults();
    const stops = hosts.map(async (host) => {
      const cause = await host.stop(this.#plan.graceMs);
      if (host.data !== null) this.departures.set(host.data.node, { cause, isTogether: hosts.length > 1 });
    });
    await Promise.all(stops);
  }

  /** Erases a host's data and restarts it. It stays down if a replacement host has been started. */
  #eraseAndRestart(host: Host, cause: 'wiped' | 'refused'): void {
    if (!this.running.includes(host)) return;
    this.#world.log(`${host.name} loses its data: ${cause}`);
    if (host.data !== null) this.departures.set(host.data.node, { cause });
    host.kill();
    host.data = null;
    if (this.listed.get(host.instance) === host) this.start(host);
  }

  async #untilReady(ignored: readonly Host[] = []): Promise<void> {
    const { time } = this.#world;
    const isReady = (host: Host) => (this.#plan.waitsFor === 'open' ? host.state === 'open' : host.passesReadyz());
    for (const deadlineMs = time.simulation.nowMs + READY_MS_MAX; ; await time.sleep(POLL_MS)) {
      const hosts = this.running.filter((host) => !ignored.includes(host));
      const unready = hosts[(await Promise.all(hosts.map(isReady))).indexOf(false)];
      if (unready === undefined) return;
      if (time.simulation.nowMs > deadlineMs) throw new StuckError(`${unready.name} does not become ready`);
    }
  }

  /** Injects faults soon after a start or a stop, when they can do the most harm. */
  #injectFaults(): void {
    const { random, time } = this.#world;
    const soon = async (fault: () => void) => {
      await time.sleep(random.exponential(random.pick([1, 30, 200, 1_000])));
      if (this.#hasFaults) fault();
    };
    if (!this.#hasFaults) return;
    if (random.chance(this.#plan.stallChance)) void soon(() => this.#stallSome());
    if (random.chance(this.#plan.crashChance)) void soon(() => this.#crashOne());
    if (random.chance(this.#plan.wipeChance)) void soon(() => this.#wipeOne());
  }

  /** Crashes one host, usually one of the new release. The process restarts with its directory. */
  #crashOne(): void {
    const { random } = this.#world;
    const host = random.chance(0.7) ? this.hosts.at(-1) : random.pick(this.hosts);
    if (!this.running.includes(host)) return;
    this.#world.log(`${host.name} crashes`);
    this.#crashed.add(host);
    host.kill();
    this.start(host);
    host.stall(random.chance(0.05) ? LONG_STALL_MS : random.exponential(500)); // the backoff before the restart
  }

  /** Wipes one host's disk. It rarely wipes a second voter of three, because no design survives that. */
  #wipeOne(): void {
    const { random } = this.#world;
    const absent = [...this.listed.keys()].filter(
      (instance) => !this.hosts.some((host) => host.instance === instance && host.state === 'open'),
    );
    const host = random.pick(this.hosts);
    const others = absent.filter((instance) => instance !== host.instance);
    // `cluster` must list an instance that has the data.
    if (!this.listed.values().some((other) => other !== host && other.state === 'open')) return;
    if (others.length === 0 || (others.length === 1 && random.chance(0.05))) this.#eraseAndRestart(host, 'wiped');
  }

  /** Stalls one host, or the newest few, as a release that is slow to warm up would. */
  #stallSome(): void {
    const { random } = this.#world;
    const awake = this.hosts.filter(({ state, stalledAtMs }) => state !== 'stopped' && stalledAtMs === null);
    const hosts = random.chance(0.5) ? random.shuffle(awake).slice(0, 1) : awake.slice(-1 - random.integer(3));
    const ms = random.chance(0.01) ? LONG_STALL_MS : random.between(100, random.pick([2_000, 10_000]));
    for (const host of hosts) host.stall(ms);
  }
}
