import { type Address, address, type NodeId, nodeOf, processOf } from '../../../kernel/address.ts';
import type { Resident, Writing } from '../../../kernel/node.ts';
import type { Boot, Message, NodeDefinition } from '../../../kernel/process.ts';
import type { PendingTimer } from '../../../kernel/timers.ts';
import { Machine as SimulatedMachine } from '../../../runtimes/sim/machine.ts';
import type { ClockRecord, ClockRecords } from '../../server/closed-time/closed-time.ts';
import type { Incarnation } from '../incarnation.ts';
import type { HostingMachine } from '../machine.ts';

/** Receives the outputs of an open data directory's processes, and all messages that they do not send to each other. */
export interface DirectoryUser {
  onOutput(process: string, output: unknown): void;
  onSend(from: Address, to: Address, message: Message): void;
  onLogWritten(): void;
}

/**
 * The data of an embedded store, and its member's processes while it is open. It is a node inside a program's machine,
 * whose clock, pauses and disk faults it shares. The simulated network does not know it, so several stores may have
 * members of the same name.
 */
export class SimulatedDirectory extends SimulatedMachine {
  /** Always false: a member in a simulated program gets no ticks, and so never detects a stalled disk. */
  isCutOff = false;
  readonly #host: HostingMachine;
  readonly #isInMemory: boolean;
  /** The node definition from the latest `open()`, whose options may differ at each start. */
  readonly #latest: { definition: NodeDefinition };
  #user: DirectoryUser | null = null;
  #clockRecord: ClockRecord | null = null;
  #latestWallMs: number | null = null;

  constructor(name: NodeId, definition: NodeDefinition, host: HostingMachine, isInMemory: boolean) {
    const latest = { definition };
    super(
      name,
      Object.assign((boot: Boot) => latest.definition(boot), definition),
      host.clock,
      host.engine,
    );
    this.#latest = latest;
    this.#host = host;
    this.#isInMemory = isInMemory;
    if (!isInMemory) this.disk.device = host.disk;
  }

  open(definition: NodeDefinition, user: DirectoryUser): void {
    this.#latest.definition = definition;
    this.#user = user;
    this.boot();
    this.relay = null; // this node never relays messages, even if a machine of the same name does
  }

  /**
   * Returns the clock records for one start of the store. Call it once per start: as on a real disk, a record is valid
   * only for the next start.
   */
  clockRecords({ host }: Incarnation): ClockRecords {
    const previous = this.#clockRecord;
    this.#clockRecord = null;
    return {
      previous,
      latestWallMs: this.#latestWallMs,
      boot: 'simulated', // a constant boot id, because no simulated crash loses a record
      hadPeers: false,
      nodeNow: host.now,
      wallNow: host.dateMs,
      writeLatestWall: (wallMs) => {
        this.#latestWallMs = wallMs;
      },
      write: (record) => {
        this.#clockRecord = record;
      },
      sync: () => {},
      close: () => {},
    };
  }

  /** Stops the member's processes. Writes that are not yet durable may be lost. */
  close(): void {
    if (!this.isUp) return;
    this.crash();
    this.#host.engine.statistics.crashes -= 1; // the statistic counts only crashes of whole machines
    this.#user = null;
  }

  deliver(process: string, message: Message, from: Address = address(this.id, process)): void {
    const { engine } = this.#host;
    const resident = this.node.residents.get(process);
    const handle = (): void => {
      if (resident?.isAlive) this.step(resident, { type: 'message', from, message });
    };
    engine.at(engine.nowUs + 1, () => this.whenRunning(handle));
  }

  override get isPaused(): boolean {
    return this.#host.isPaused;
  }

  override whenRunning(run: () => void): void {
    const { incarnation } = this;
    this.#host.whenRunning(() => this.isUp && this.incarnation === incarnation && run());
  }

  override write(resident: Resident<PendingTimer>, entry: Writing): number {
    this.#user?.onLogWritten();
    return this.#isInMemory ? 0 : super.write(resident, entry);
  }

  override send({ address: from }: Resident<PendingTimer>, to: Address, message: Message): void {
    if (nodeOf(to) === this.id && this.node.residents.has(processOf(to))) this.deliver(processOf(to), message, from);
    else this.#user?.onSend(from, to, message);
  }

  override output({ name }: Resident<PendingTimer>, output: unknown): void {
    this.#user?.onOutput(name, output);
  }

  protected override route(): void {}
}
