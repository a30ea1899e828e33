import { GCProfiler } from 'node:v8';
import {
  type Address,
  address,
  type Event,
  type Message,
  nodeOf,
  type PendingTimer,
  processOf,
  type Resident,
  type TimerSetting,
  type Writing,
} from '../../src/exports/kernel.ts';
import { OUTSIDE } from '../../src/exports/sim.ts';
import { encodeParts } from '../../src/kernel/data/encode.ts';
import { FrameReader } from '../../src/runtimes/host/net/frame.ts';
import { decodeMessageFrame, encodeMessageFrame } from '../../src/runtimes/host/net/message-frame.ts';
import type { Engine } from '../../src/runtimes/sim/engine.ts';
import { Machine } from '../../src/runtimes/sim/machine.ts';

/** Measured costs of the work that the simulator does not execute. */
export interface Costs {
  /** CPU time to send and receive a packet, split evenly between the two nodes. */
  readonly packetUs: number;
  readonly syncUs: number;
  /** Duration of a disk sync, during which the CPU is free. */
  readonly diskMs: number;
  /** Ratio of real to modelled CPU time, which accounts for LMDB and garbage collection. */
  readonly factor: number;
}

/** Assumed one-way latency within a data centre. */
const LATENCY_US = 100;

/**
 * A simulated single-core machine. Like the host's event loop, each turn handles all pending input, fires the batching
 * timers, and writes once to each peer. A turn's simulated duration is its real CPU time, including encoding.
 */
export class Processor extends Machine {
  busyUs = 0;
  packetsRead = 0;
  /** Null during setup, when turns take no simulated time. */
  costs: Costs | null = null;
  readonly #engine: Engine;
  readonly #frames = new FrameReader();
  #arrived: (() => void)[] = [];
  #local: (readonly [process: string, Event])[] = [];
  #gathering: PendingTimer[] = [];
  #packets = new Map<Processor, Uint8Array[]>();
  #last: { readonly message: Message; readonly parts: readonly Uint8Array[] } | null = null;
  /** Average CPU time per step in the last turn. */
  #stepUs = 0;
  #state: 'idle' | 'busy' | 'running' = 'idle';

  constructor(...given: ConstructorParameters<typeof Machine>) {
    super(...given);
    this.#engine = given[3];
  }

  override get isPaused(): boolean {
    return this.costs !== null && this.#state !== 'running';
  }

  override whenRunning(run: () => void): void {
    const { costs } = this;
    if (costs === null) return run();
    this.#arrived.push(run);
    if (this.#state !== 'idle') return;
    this.#state = 'busy';
    this.#engine.at(this.#engine.nowUs, () => this.#turn(costs));
  }

  /** Takes a message from the node itself, during a turn. */
  deliver(process: string, message: Message, from: Address = OUTSIDE): void {
    this.#local.push([process, { type: 'message', from, message }]);
  }

  #turn(costs: Costs): void {
    const engine = this.#engine;
    const { packetsRead } = this;
    const { syncs, steps } = engine.statistics;
    const stepsUs = timed(() => this.#run()) ?? (engine.statistics.steps - steps) * this.#stepUs;
    this.#stepUs = stepsUs / Math.max(1, engine.statistics.steps - steps);
    const socketsUs = ((this.packetsRead - packetsRead + this.#packets.size) * costs.packetUs) / 2;
    const us = Math.ceil(costs.factor * (stepsUs + socketsUs + (engine.statistics.syncs - syncs) * costs.syncUs));
    this.busyUs += us;
    for (const [peer, parts] of this.#packets) {
      const packet = Buffer.concat(parts);
      engine.at(engine.nowUs + us + LATENCY_US, () => peer.whenRunning(() => peer.#read(this, packet)));
    }
    this.#packets.clear();
    engine.at(engine.nowUs + us, () => {
      if (this.#arrived.length + this.#gathering.length > 0) this.#turn(costs);
      else this.#state = 'idle';
    });
  }

  #run(): void {
    this.#state = 'running';
    for (const run of this.#arrived.splice(0)) {
      run();
      this.#drain();
    }
    for (const armed of this.#gathering.splice(0))
      if (this.node.take(armed.resident, armed)) this.step(armed.resident, { type: 'timer', timer: armed.timer });
    this.#drain();
    this.#state = 'busy';
  }

  #drain(): void {
    for (const [process, event] of this.#local) {
      const resident = this.node.residents.get(process);
      if (resident !== undefined) this.step(resident, event);
    }
    this.#local = [];
  }

  #read(peer: Processor, packet: Buffer): void {
    this.packetsRead += 1;
    for (const payload of this.#frames.read(packet, () => packet.length)) {
      const { to, from, message } = decodeMessageFrame(payload);
      this.deliver(to, message, address(peer.id, from));
    }
  }

  override send(resident: Resident<PendingTimer>, to: Address, message: Message): void {
    if (this.costs === null) return super.send(resident, to, message);
    if (nodeOf(to) === this.id) return this.deliver(processOf(to), message, resident.address);
    const peer = this.#engine.endpoint(to).machine;
    if (!(peer instanceof Processor)) return;
    if (this.#last?.message !== message)
      this.#last = {
        message,
        parts: encodeMessageFrame({ to: processOf(to), from: resident.name, message, walBatches: 0 }).parts,
      };
    const parts = this.#packets.get(peer) ?? [];
    parts.push(...this.#last.parts);
    this.#packets.set(peer, parts);
  }

  override write(resident: Resident<PendingTimer>, entry: Writing): number {
    encodeParts(entry);
    return super.write(resident, entry);
  }

  /** A timer that is due at once comes at the end of a turn, and not in the simulator's next microsecond. */
  override arm(
    resident: Resident<PendingTimer>,
    key: string,
    setting: TimerSetting,
    before: PendingTimer | undefined,
  ): PendingTimer {
    const armed = super.arm(resident, key, setting, before);
    if (this.costs === null || setting.maxMs > 0) return armed;
    this.disarm(armed);
    this.#gathering.push(armed);
    return armed;
  }
}

/**
 * Returns the CPU time of `work`, or null if a garbage collection ran. That pause covers the whole simulation, and
 * charging it to one node would stall the others.
 */
function timed(work: () => void): number | null {
  const collections = new GCProfiler();
  collections.start();
  const beganUs = threadUs();
  work();
  const us = threadUs() - beganUs;
  return collections.stop().statistics.length === 0 ? us : null;
}

function threadUs(): number {
  process.cpuUsage(); // without it, Linux counts a thread's time in ticks of some milliseconds
  const { user, system } = process.threadCpuUsage();
  return user + system;
}
