import { type Address, address, type NodeId } from '../../kernel/address.ts';
import { encode } from '../../kernel/data/encode.ts';
import { Node, type Nursery, type Resident, type Runtime, type TimerSetting, type Writing } from '../../kernel/node.ts';
import type { Effect, Event, Message, NodeDefinition, StepContext } from '../../kernel/process.ts';
import { HeldStorage } from '../../kernel/storage/own-storage.ts';
import { type PendingTimer, type Time, Timers } from '../../kernel/timers.ts';
import type { NodeClock } from './clock.ts';
import { toUs } from './delay.ts';
import { Disk } from './disk.ts';
import { bytesOf } from './endpoint.ts';
import type { Engine } from './engine.ts';
import { CUT } from './network.ts';
import { Relay } from './relay.ts';
import type { Wreckage } from './write-ahead-log.ts';

/** The processing cost of each event on a slow node. */
export interface Slowness {
  /** Fixed processing time per event. */
  readonly stepMs: number;
  /**
   * Rate at which the node processes the bytes of received and sent messages, on top of `stepMs`. Default: unlimited.
   */
  readonly bytesPerSecond?: number;
}

/** Delay before a node restarts after an out-of-memory kill, as under a process supervisor. */
const RESTART_US = 1_000_000;

/** An event that is queued while the node is paused. */
interface BacklogEntry {
  /**
   * Bytes that the queued event counts against the node's memory limit. 0 if the node had no memory limit when the
   * event was queued.
   */
  readonly bytes: number;
  readonly run: () => void;
  /** Called instead of `run` if the node crashes first. */
  readonly crashed: () => void;
}

const nothing = (): void => {};

/** The simulated machine of one node: its clock, disk and timers, and its crashes, pauses and slowdowns. */
export class Machine implements Runtime<PendingTimer> {
  readonly id: NodeId;
  readonly clock: NodeClock;
  readonly disk: Disk;
  readonly node: Node<PendingTimer>;
  /** Number of times that the node has booted. */
  incarnation = 0;
  isUp = false;
  /** Null while the node is down, or if it does not relay. @internal */
  relay: Relay | null = null;
  readonly #engine: Engine;
  readonly #definition: NodeDefinition;
  readonly #timers: Timers;
  readonly #context: { -readonly [K in keyof StepContext]: StepContext[K] };
  #isSyncing = false;
  /** Whether the node found its disk corrupted at boot. Such a node stays down permanently. */
  isCorrupt = false;
  readonly #slowdowns = new Map<object, Required<Slowness>>();
  readonly #memoryLimits = new Map<object, number>();
  /** The last incarnation that was killed for exceeding its memory limit, or null. */
  #killedIncarnation: number | null = null;
  /** Bytes of the messages sent in the current step. Counted only while a slowdown limits bytes per second. */
  #bytesHandled = 0;
  #isPaused = false;
  #pausedUntil = 0;
  /** Events queued while the node is paused, oldest first. */
  #backlog: BacklogEntry[] = [];
  #backlogBytes = 0;

  constructor(id: NodeId, definition: NodeDefinition, clock: NodeClock, engine: Engine) {
    this.id = id;
    this.clock = clock;
    this.disk = new Disk(id, engine);
    this.#definition = engine.determinism.definition(definition);
    this.#engine = engine;
    this.node = new Node(id, this, this.#createSpawner());
    this.#timers = new Timers(timeOf(clock, engine), (armed) => this.#onTimerDue(armed));
    this.#context = { self: address(id), now: 0, choose: engine.choose, detectDiskWait: engine.detectDiskWait };
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether a timer is pending, a write is not yet synced, or an event waits for the end of a pause. */
  get hasPendingWork(): boolean {
    if (!this.isUp) return false;
    const hasTimers = this.node.residents.values().some(({ timers }) => timers.size > 0);
    return hasTimers || this.#isSyncing || this.#backlog.length > 0;
  }

  /** Boots the node: replays each process's durable records, and then starts the processes. */
  boot(): void {
    if (this.isUp) throw new Error(`cannot boot: node '${this.id}' is already up`);
    if (this.disk.isRotten) {
      this.#refuseToStart();
      return;
    }
    const before = this.#engine.beforeMove(null);
    this.isUp = true;
    this.incarnation += 1;
    this.clock.reboot();
    this.disk.recover();
    this.#record('boot');
    if (this.#engine.relaying.has(this.id)) this.relay = new Relay(this, this.#engine);
    const storage = (name: string): HeldStorage => this.#storage(name, name);
    this.node.boot(this.#definition, { life: () => this.incarnation, storage, records: this.disk.records() });
    const started = [...this.node.residents.values()];
    for (const resident of started) this.route(resident.address, resident);
    for (const resident of started) if (resident.isAlive) this.#dispatch(resident, { type: 'start' });
    this.#engine.afterMove(before);
    if (this.disk.isFull) this.#engine.onDiskSpace?.(this.id, false);
  }

  #storage(process: string, storage: string): HeldStorage {
    return new HeldStorage(address(this.id, process), this.disk.storage(storage));
  }

  /** Routes an address to the given process, or to no process if it is null. @internal */
  protected route(at: Address, resident: Resident<PendingTimer> | null): void {
    Object.assign(this.#engine.endpoint(at), { resident, machine: this });
    this.#engine.processes = null;
  }

  #createSpawner(): Nursery<PendingTimer> {
    const [engine, node] = [this.#engine, this.id];
    return {
      definition: this.#definition,
      storage: (process, storage) => this.#storage(process, storage),
      storages: () => this.disk.storages.keys(),
      erase: (storage) => this.disk.storages.delete(storage),
      onSpawned: (resident, birth, isNew) => {
        this.route(resident.address, resident);
        engine.recorder?.onNode({ at: engine.nowUs / 1000, node, type: 'spawn', birth, isNew });
      },
      onRetired: ({ address: at, name }) => {
        this.route(at, null);
        engine.recorder?.onNode({ at: engine.nowUs / 1000, node, type: 'retire', name });
      },
    };
  }

  /** Crashes the node. All memory is lost, and unsynced log records may or may not survive. */
  crash(wreckage?: Wreckage): void {
    if (!this.isUp) throw new Error(`cannot inject a crash: node '${this.id}' is already down`);
    const before = this.#engine.beforeMove(null);
    this.isUp = false;
    this.relay = null;
    this.#engine.statistics.crashes += 1;
    this.#record('crash');
    for (const resident of this.node.residents.values()) {
      this.route(resident.address, null);
      if (this.#engine.recorder !== null) this.#noteHeld(resident);
    }
    this.node.crash();
    for (const { crashed } of this.#backlog.splice(0)) crashed();
    this.#backlogBytes = 0;
    this.#isPaused = false;
    this.#pausedUntil = 0;
    this.#isSyncing = false;
    this.disk.crash(wreckage);
    this.#engine.afterCrash(before);
  }

  /**
   * Pauses the node until the true time `until`, or until `resume`. Its clock keeps running and its events queue up.
   */
  pause(until: number): void {
    this.#isPaused = true;
    this.#pausedUntil = Math.max(this.#pausedUntil, until);
    if (until < Number.POSITIVE_INFINITY) this.#engine.at(until, () => this.#drain());
  }

  resume(): void {
    this.#pausedUntil = 0;
    this.#drain();
  }

  /** Adds a processing cost to every event. Returns a function that ends the fault. */
  slow(slowness: Required<Slowness>): () => void {
    const key = {};
    this.#slowdowns.set(key, slowness);
    return () => {
      this.#slowdowns.delete(key);
    };
  }

  /** Kills the node whenever its queued messages exceed `bytesMax`. Returns a function that ends the fault. */
  limitMemory(bytesMax: number): () => void {
    const key = {};
    this.#memoryLimits.set(key, bytesMax);
    return () => {
      this.#memoryLimits.delete(key);
      this.#restartIfStillDown(this.#killedIncarnation);
    };
  }

  /**
   * Calls `run` now, or when the node resumes if it is paused. If the node crashes before that, calls `crashed`
   * instead.
   */
  whenRunning(run: () => void, crashed: () => void = nothing, sizeOf: () => number = () => 0): void {
    if (!this.#isPaused) return run();
    if (this.#slowdowns.size > 0) this.#engine.statistics.delayedSteps += 1;
    const bytes = this.#memoryLimits.size > 0 ? sizeOf() : 0;
    this.#backlog.push({ bytes, run, crashed });
    this.#backlogBytes += bytes;
    if (bytes > 0) this.#checkMemory();
  }

  /** Dispatches an event to a process and then checks the properties. */
  step(resident: Resident<PendingTimer>, event: Event): void {
    const before = this.#engine.beforeMove(resident);
    this.#dispatch(resident, event);
    this.#engine.afterMove(before);
  }

  #dispatch(resident: Resident<PendingTimer>, event: Event): void {
    this.#engine.statistics.steps += 1;
    const { incarnation } = this;
    this.node.give(resident, event);
    if (!this.isUp || this.incarnation !== incarnation) return;
    if (!this.#isSyncing && this.disk.hasUnsynced) this.#sync();
    if (this.#slowdowns.size > 0) this.#chargeProcessingTime(event);
    if (this.#memoryLimits.size > 0) this.#checkMemory();
  }

  /**
   * Whether a slow-node fault makes processing time depend on message size. Sizes are measured only in that case,
   * because measuring a message requires encoding it.
   */
  get #bytesTakeTime(): boolean {
    if (this.#slowdowns.size === 0) return false;
    return this.#slowdowns.values().some(({ bytesPerSecond }) => bytesPerSecond < Number.POSITIVE_INFINITY);
  }

  /** Models a slow node by pausing it for the processing time of the event. Later events queue up meanwhile. */
  #chargeProcessingTime(event: Event): void {
    const isCounted = event.type === 'message' && this.#bytesTakeTime;
    const bytes = this.#bytesHandled + (isCounted ? encode(event.message).length : 0);
    this.#bytesHandled = 0;
    const lengths = [...this.#slowdowns.values()].map(
      ({ stepMs, bytesPerSecond }) => toUs(stepMs) + Math.round((1e6 * bytes) / bytesPerSecond),
    );
    this.pause(this.#engine.nowUs + Math.max(...lengths));
  }

  #checkMemory(): void {
    const bytesMax = Math.min(...this.#memoryLimits.values());
    let bytes = this.#backlogBytes + this.#engine.network.queuedBytes(this.id, this.#engine.nowUs);
    for (const { held } of this.node.holders) {
      for (const { effect } of held) bytes += effect.type === 'send' ? encode(effect.message).length : 0;
    }
    if (bytes > bytesMax) this.#killForMemory(bytes);
  }

  #killForMemory(bytes: number): void {
    const engine = this.#engine;
    engine.note(() => `${this.id} is killed: ${bytes} bytes of messages wait in it`);
    engine.statistics.memoryKills += 1;
    engine.network.forgetQueued(this.id, engine.nowUs);
    this.crash();
    const { incarnation } = this;
    this.#killedIncarnation = incarnation;
    engine.at(engine.nowUs + RESTART_US, () => this.#restartIfStillDown(incarnation));
  }

  /** Boots the node, unless it is running or has booted again since the boot numbered `incarnation`. */
  #restartIfStillDown(incarnation: number | null): void {
    if (!this.isUp && this.incarnation === incarnation) this.boot();
  }

  handle(resident: Resident<PendingTimer>, event: Event): readonly Effect[] {
    this.#context.self = resident.address;
    this.#context.now = this.clock.read(this.#engine.nowUs) / 1000;
    return this.#engine.step(resident.process, event, this.#context);
  }

  write({ name }: Resident<PendingTimer>, entry: Writing): number {
    return entry.type === 'persist' ? this.disk.append(name, entry.record) : this.disk.checkpoint(name, entry.records);
  }

  flush(resident: Resident<PendingTimer>, done: Message): void {
    const notify = (): void => {
      if (resident.isAlive) this.send(resident, resident.address, done);
    };
    this.disk.flush(resident.storage, () => {
      if (resident.isAlive) this.whenRunning(notify);
    });
  }

  arm(
    resident: Resident<PendingTimer>,
    key: string,
    setting: TimerSetting,
    before: PendingTimer | undefined,
  ): PendingTimer {
    return this.#timers.arm(resident, key, setting, before);
  }

  disarm(armed: PendingTimer): void {
    this.#timers.disarm(armed);
  }

  send(resident: Resident<PendingTimer>, to: Address, content: Message): void {
    const message = this.#engine.message(resident.address, to, content);
    if (this.#bytesTakeTime) this.#bytesHandled += bytesOf(message);
    if (message.endpoint.node === this.id) this.#engine.deliverLocally(message);
    else if (this.#engine.isProcessIsolated(message)) this.#engine.lose(message, CUT);
    else if (this.relay !== null) this.relay.send(message);
    else this.#engine.deliverRemotely(this.id, message);
  }

  output(resident: Resident<PendingTimer>, output: unknown): void {
    this.#engine.output(resident.address, output);
  }

  /** Reschedules all timers after the clock has jumped or changed its rate. */
  onClockChange(): void {
    for (const resident of this.node.residents.values()) {
      for (const armed of resident.timers.values()) this.#timers.wait(armed);
    }
  }

  #onTimerDue(armed: PendingTimer): void {
    if (!armed.resident.isAlive) return;
    if (this.isPaused) this.whenRunning(() => this.#fire(armed));
    else this.#fire(armed);
  }

  #fire(armed: PendingTimer): void {
    const { resident } = armed;
    if (!this.node.take(resident, armed)) return;
    this.#engine.statistics.timersFired += 1;
    this.step(resident, { type: 'timer', timer: armed.timer });
  }

  /**
   * After a crash, records in the trace that a process's held messages are lost. These are the messages that were
   * waiting for its log writes to be synced.
   */
  #noteHeld({ address: from, held }: Resident<PendingTimer>): void {
    for (const { effect } of held) {
      if (effect.type !== 'send') continue;
      const reason = `${this.id} crashed before its disk held what was persisted first`;
      this.#engine.lose({ from, to: effect.to, message: effect.message }, reason);
    }
  }

  /** Group commit: one sync runs at a time, and the next sync covers everything written meanwhile. */
  #sync(): void {
    this.#isSyncing = true;
    this.disk.sync((upTo) => this.whenRunning(() => this.#onSynced(upTo)));
  }

  #onSynced(upTo: number): void {
    this.#isSyncing = false;
    if (this.disk.hasUnsynced) this.#sync();
    this.node.release(upTo);
  }

  #drain(): void {
    if (!this.#isPaused || this.#engine.nowUs < this.#pausedUntil) return;
    this.#isPaused = false;
    const backlog = this.#backlog;
    this.#backlog = [];
    const { incarnation } = this;
    for (let next = 0; next < backlog.length; next += 1) {
      const { run, bytes } = backlog[next] as BacklogEntry;
      this.#backlogBytes -= bytes;
      run();
      // The event may have crashed the node or paused it again.
      if (!this.isUp || this.incarnation !== incarnation) {
        for (const { crashed } of backlog.slice(next + 1)) crashed();
        return;
      }
      if (this.#isPaused) {
        // Keep FIFO order: the events not yet processed go before any that were queued while this loop ran.
        this.#backlog = backlog.slice(next + 1).concat(this.#backlog);
        return;
      }
    }
  }

  /**
   * Keeps a node with a corrupted disk down permanently. Its log may have lost a promise or vote, so starting from that
   * log could violate safety.
   */
  #refuseToStart(): void {
    this.isCorrupt = true;
    this.#engine.statistics.refusedStarts += 1;
    this.#engine.note(() => `${this.id} refuses to start: its disk is not as it was written`);
  }

  #record(type: 'boot' | 'crash'): void {
    this.#engine.recorder?.onNode({ at: this.#engine.nowUs / 1000, node: this.id, type });
  }
}

/** Adapts the node's local clock, in microseconds, to the kernel's timer interface. */
function timeOf(clock: NodeClock, engine: Engine): Time {
  return {
    now: () => clock.read(engine.nowUs),
    draw: (minMs, maxMs) => toUs(minMs === maxMs ? minMs : engine.random.timers.between(minMs, maxMs)),
    whenShows: (local) => clock.trueTimeAt(local, engine.nowUs + 1),
    at: (us, armed) => engine.at(us, armed),
  };
}
