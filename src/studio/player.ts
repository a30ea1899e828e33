import {
  type Address,
  address,
  type Effect,
  equal,
  type Message,
  type NodeDefinition,
  type NodeId,
  nodeOf,
  type ProcessStep,
  Replay,
  type SentMessage,
  type Timer,
  type TraceStep,
} from '../kernel/index.ts';

/** So many steps lie between two copies that are kept, and are taken again for a look in between. */
const APART = 1_000;

export interface RunningTimer {
  readonly timer: Timer;
  readonly minMs: number;
  readonly maxMs: number;
  /** It was set at this time of its node's clock. */
  readonly setMs: number;
}

/** Lists what a process has written, the last first: so a longer list shares all of the shorter one. */
export interface Written {
  readonly record: unknown;
  readonly before: Written | null;
}

/** The system after some steps of a trace: its processes by a replay, and what their nodes keep for them. */
export class Scene {
  readonly replay: Replay;
  /** The lists are never changed, only replaced. */
  readonly timers: Map<Address, readonly RunningTimer[]>;
  /** These are under way within a node. */
  readonly local: Map<NodeId, readonly SentMessage[]>;
  readonly written: Map<Address, Written | null>;
  /** Each process waits to be told these, when its disk holds what it has flushed. */
  readonly flushes: Map<Address, readonly Message[]>;

  constructor(
    replay: Replay,
    { timers, local, written, flushes }: Pick<Scene, 'timers' | 'local' | 'written' | 'flushes'>,
  ) {
    this.replay = replay;
    this.flushes = new Map(flushes);
    this.timers = new Map(timers);
    this.local = new Map(local);
    this.written = new Map(written);
  }

  copy(): Scene {
    return new Scene(this.replay.copy(), this);
  }

  take(step: TraceStep): void {
    if ('node' in step && step.type === 'boot') {
      for (const { name } of this.replay.births(step.node)) this.#forget(address(step.node, name));
    }
    this.replay.take(step);
    if ('process' in step) this.#heed(step);
    else if ('node' in step && step.type === 'crash') this.#crash(step.node);
    else if ('node' in step && step.type === 'completeFlush') this.#completeFlush(step.node, step.storage);
    else if ('node' in step && step.type === 'retire') this.#forget(address(step.node, step.name));
  }

  #heed({ process, event, effects }: ProcessStep): void {
    const node = nodeOf(process);
    if (event.type === 'message' && nodeOf(event.from) === node) {
      const local = this.local.get(node) ?? [];
      const at = local.findIndex(({ from, to }) => from === event.from && to === process);
      if (at !== -1) this.local.set(node, local.toSpliced(at, 1));
      // A process that stores nothing is told at once.
      else if (event.from === process) this.flushes.set(process, (this.flushes.get(process) ?? []).slice(1));
    }
    // A spawned process has the records that it is given: a crash may have undone its retirement.
    if (event.type === 'recover' && this.replay.births(node).some(({ name }) => address(node, name) === process)) {
      this.#perform(process, { type: 'persist', record: event.record }, []);
    }
    if (event.type === 'timer') this.#stop(process, event.timer);
    for (const effect of effects) this.#perform(process, effect, effects);
  }

  #perform(process: Address, effect: Effect, all: readonly Effect[]): void {
    switch (effect.type) {
      case 'send':
        if (nodeOf(effect.to) === nodeOf(process) && this.#isThere(effect, all))
          this.#send(process, effect.to, effect.message);
        return;
      case 'setTimer': {
        this.#stop(process, effect.timer);
        const { timer, minMs, maxMs } = effect;
        const set = { timer, minMs, maxMs, setMs: this.replay.clockMs(nodeOf(process)) };
        this.timers.set(process, [...(this.timers.get(process) ?? []), set]);
        return;
      }
      case 'cancelTimer':
        this.#stop(process, effect.timer);
        return;
      case 'persist':
        this.written.set(process, { record: effect.record, before: this.written.get(process) ?? null });
        return;
      case 'checkpoint':
        this.written.set(
          process,
          effect.records.reduce<Written | null>((before, record) => ({ record, before }), null),
        );
        return;
      case 'flush':
        this.flushes.set(process, [...(this.flushes.get(process) ?? []), effect.done]);
        return;
      case 'retire': {
        const node = nodeOf(process);
        this.local.set(node, this.local.get(node)?.filter(({ to }) => to !== address(node, effect.name)) ?? []);
        return;
      }
      case 'output':
      case 'spawn':
        return;
      default:
        effect satisfies never;
    }
  }

  /** On a real machine, some of a node's addresses are those of the program around it. */
  #isThere(send: Extract<Effect, { type: 'send' }>, effects: readonly Effect[]): boolean {
    const { to } = send;
    const before = effects.slice(0, effects.indexOf(send));
    const change = before.findLast((effect) => 'name' in effect && address(nodeOf(to), effect.name) === to);
    return change === undefined ? this.replay.process(to) !== undefined : change.type === 'spawn';
  }

  #forget(process: Address): void {
    for (const kept of [this.timers, this.flushes, this.written]) kept.delete(process);
  }

  #send(from: Address, to: Address, message: Message): void {
    const node = nodeOf(to);
    this.local.set(node, [...(this.local.get(node) ?? []), { from, to, message }]);
  }

  #completeFlush(node: NodeId, storage: string): void {
    const process = address(node, this.replay.births(node).find((birth) => birth.storage === storage)?.name ?? storage);
    const [done, ...later] = this.flushes.get(process) ?? [];
    this.flushes.set(process, later);
    if (done !== undefined) this.#send(process, process, done);
  }

  #stop(process: Address, timer: Timer): void {
    const timers = this.timers.get(process) ?? [];
    const at = timers.findIndex((each) => each.timer === timer || equal(each.timer, timer));
    if (at !== -1) this.timers.set(process, timers.toSpliced(at, 1));
  }

  #crash(node: NodeId): void {
    for (const at of this.timers.keys()) if (nodeOf(at) === node) this.timers.delete(at);
    for (const at of this.flushes.keys()) if (nodeOf(at) === node) this.flushes.delete(at);
    this.local.delete(node);
  }
}

/** Shows the system at any step of a run, by a replay from the last copy before it. */
export class Player {
  readonly #copies: Scene[];

  constructor(definitions: ReadonlyMap<NodeId, NodeDefinition>) {
    this.#copies = [
      new Scene(new Replay(definitions), {
        timers: new Map(),
        local: new Map(),
        written: new Map(),
        flushes: new Map(),
      }),
    ];
  }

  /** Returns the system after the first `at` steps, in a copy that is the caller's. */
  sceneAt(steps: readonly TraceStep[], at: number): Scene {
    const copies = this.#copies;
    let index = Math.min(Math.floor(at / APART), copies.length - 1);
    const scene = (copies[index] as Scene).copy();
    for (let next = index * APART; next < at; next += 1) {
      scene.take(steps[next] as TraceStep);
      if ((next + 1) % APART !== 0) continue;
      index += 1;
      copies[index] ??= scene.copy();
    }
    return scene;
  }

  /** A player for a run that begins with the same steps. */
  branch(at: number): Player {
    const player = new Player(new Map());
    player.#copies.splice(0, 1, ...this.#copies.slice(0, Math.floor(at / APART) + 1));
    return player;
  }
}
