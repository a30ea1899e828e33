/** A machine that runs a test's code or a program, from one boot to the next. */
import { inspect } from 'node:util';
import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { Random } from '../../kernel/random.ts';
import type { EventLoop } from '../../runtimes/programs/event-loop.ts';
import { beforeCallback, finishWatch } from '../../runtimes/programs/modules/patches.ts';
import { handleUncaught } from '../../runtimes/programs/process.ts';
import { Program, type ProgramFile } from '../../runtimes/programs/program.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import type { ConnectSettings, OpenSettings, SimulatedConnect } from '../facade/simulated-connect.ts';
import type { Store } from '../facade/store.ts';
import { connectFrom } from './client.ts';
import type { EmbeddedStores } from './embedded/stores.ts';
import type { FaultPlan } from './faults/plan.ts';
import { Incarnation, OBSERVER } from './incarnation.ts';
import { type HostingMachine, hostingNode } from './machine.ts';
import { clientAddress } from './member.ts';
import type { CallTracker } from './points/calls.ts';
import type { Happening } from './run-record.ts';

/** What the machines of one run share. */
export interface RunContext {
  readonly simulation: Simulation;
  readonly loop: EventLoop;
  readonly plan: FaultPlan;
  /** Null without the option `faultPoints`. */
  readonly calls: CallTracker | null;
  readonly stores: EmbeddedStores;
  readonly aliases: Program['aliases'];
  readonly members: readonly NodeId[];
  /** Wall-clock time at the start of the run. */
  readonly startMs: number;
  /** Whether this is the seed's first run, in which the output of test functions also goes to the real console. */
  readonly isFirst: boolean;
  readonly wake: () => void;
  readonly record: (happening: Happening) => void;
  readonly recordManualFault: (call: string) => void;
  /** Runs code in the test's context, so that an unhandled rejection is attributed to the test. */
  readonly asTest: (code: () => void) => void;
}

export interface MachineCode {
  readonly file: ProgramFile | null;
  /** See `ProgramOptions.parent`. */
  readonly parent?: Program;
  /** Called in the program's context, after every boot. */
  readonly start: (program: Program) => void;
  readonly onExit: (code: number, error: unknown) => void;
}

const connectors = new WeakMap<Program, SimulatedConnect>();

/** Returns the `connect()` of a program. */
export function connectOf(program: Program): SimulatedConnect | undefined {
  return connectors.get(program);
}

export class ProgramMachine {
  readonly name: NodeId;
  readonly definition: NodeDefinition;
  /** False once the program has exited, so that a reboot does not repeat its work. */
  startsAtNextBoot = true;
  readonly #context: () => RunContext;
  readonly #code: MachineCode | ProgramMachine;
  #incarnation: Incarnation | null = null;
  #isRebooting = false;
  /** Null until the first boot. */
  #machine: HostingMachine | null = null;
  /** Text after the last line break of each stream. */
  readonly #unfinishedLines = { stdout: '', stderr: '' };

  /** @param code  what the machine runs, or the machine whose program calls the store clients on this one */
  constructor(name: NodeId, context: () => RunContext, code: MachineCode | ProgramMachine) {
    this.name = name;
    this.#context = context;
    this.#code = code;
    this.definition = hostingNode((machine) => {
      this.#machine = machine;
      machine.runsProgram = true;
      if (machine.incarnation > 1) this.#incarnation = this.#createIncarnation(machine.incarnation);
      const { incarnation } = this;
      this.#boot();
      return {
        onOutput: (process, output) => incarnation.onOutput(process, output),
        onCrash: () => {
          incarnation.onCrash();
          this.end();
          context().record({ type: 'crash', machine: name, isReboot: this.#isRebooting });
        },
      };
    });
  }

  /** The latest incarnation. The first is created on demand, as it can be used before the machine boots. */
  get incarnation(): Incarnation {
    this.#incarnation ??= this.#createIncarnation(1);
    return this.#incarnation;
  }

  get program(): Program {
    const { program } = this.incarnation;
    assert(program !== null, `machine ${this.name} must have a program`);
    return program;
  }

  /** Returns a client of all members. */
  connect(): Store {
    return connectFrom(this.incarnation, this.#context().members);
  }

  /** Starts the program again after its exit, unless a crash comes first. A machine runs one program per boot. */
  restartAfter(delayMs: number): void {
    const { simulation, loop } = this.#context();
    const { incarnation } = this;
    const reboot = (): void => {
      if (incarnation.isCrashed) return;
      this.#isRebooting = true;
      simulation.crash(this.name);
      this.#isRebooting = false;
      simulation.restart(this.name);
    };
    this.startsAtNextBoot = true;
    incarnation.host.setTimer(delayMs, () => loop.enqueue(reboot));
  }

  /** Ends the machine's own program without reporting an exit. */
  end(): void {
    this.#finishLines();
    if (!(this.#code instanceof ProgramMachine)) this.program.end();
  }

  #boot(): void {
    const { record, wake } = this.#context();
    const code = this.#code;
    const { program } = this;
    record({ type: 'boot', machine: this.name });
    wake();
    if (code instanceof ProgramMachine) return;
    if (this.startsAtNextBoot) program.enqueue(() => code.start(program));
    else program.end();
  }

  #createIncarnation(count: number): Incarnation {
    const { simulation, wake, record, plan, calls, startMs } = this.#context();
    const incarnation = new Incarnation(this.name, count, simulation, wake);
    const tracker = this.name === OBSERVER ? null : calls;
    incarnation.startMs = startMs;
    incarnation.clockStepsMs = this.#incarnation?.clockStepsMs ?? tracker?.addMachine(this.name) ?? 0;
    incarnation.onPacket = (happening) => {
      record(happening);
      const { type } = happening.packet;
      if (happening.type === 'send' && (type === 'segment' || type === 'datagram')) plan.onSend(this.name, type);
    };
    incarnation.onStoreWrite = () => plan.onSend(this.name, 'write');
    const code = this.#code;
    const canCrash = !(code instanceof ProgramMachine);
    if (tracker !== null) incarnation.trackCalls(tracker.forMachine(this.name, canCrash));
    incarnation.program = code instanceof ProgramMachine ? code.program : this.#createProgram(incarnation, count, code);
    return incarnation;
  }

  #createProgram(incarnation: Incarnation, count: number, { file, parent, onExit }: MachineCode): Program {
    const { simulation, loop, plan, aliases, members, isFirst, record } = this.#context();
    const program = new Program({
      host: incarnation.host,
      loop,
      random: new Random(`${simulation.seed}/${this.name}/${count}/program`),
      faults: plan.callFaults(this.name, new Random(`${simulation.seed}/${this.name}/${count}/calls`)),
      aliases,
      pid: count,
      file,
      parent,
      echoes: file === null && isFirst,
      onOutput: (stream, text) => this.#print(stream, text),
      beforeCallback,
      beforeEnd: finishWatch,
      onUncaughtError: handleUncaught,
      onExit: (code, error) => {
        this.startsAtNextBoot = false;
        this.#finishLines();
        incarnation.connections.closeAll();
        record({ type: 'exit', machine: this.name, code, error });
        onExit(code, error);
      },
    });
    const open = async (settings: OpenSettings): Promise<Store> => {
      await incarnation.clock.wait(0); // the test's function starts before its machine boots
      assert(this.#machine !== null, `machine ${this.name} must have booted`);
      const context = this.#context();
      return context.stores.open(settings, { program, incarnation, machine: this.#machine, context });
    };
    const connect = (settings: ConnectSettings): Store => {
      const known = members.map(clientAddress);
      const given = settings.addresses;
      const mayBeEmbedded = (at: string): boolean =>
        ![undefined, this.name, ...members].includes(incarnation.locate(at)?.machine);
      if (!given.some((at) => known.includes(at) || mayBeEmbedded(at)))
        program.print(
          'stderr',
          `no simulated member is at ${given.join()}; the endpoints are: ${known.join() || 'none'}\n`,
        );
      return connectFrom(incarnation, members, settings);
    };
    connectors.set(program, Object.assign(connect, { open }));
    return program;
  }

  #print(stream: 'stdout' | 'stderr', text: string): void {
    const lines = (this.#unfinishedLines[stream] + text).split(/\r?\n/);
    this.#unfinishedLines[stream] = lines.pop() ?? '';
    for (const line of lines) this.#context().record({ type: 'output', machine: this.name, stream, text: line });
  }

  #finishLines(): void {
    for (const stream of ['stdout', 'stderr'] as const)
      if (this.#unfinishedLines[stream] !== '') this.#print(stream, '\n');
  }
}

/** Returns the error that reports a program's exit. */
export function exitError(machine: NodeId, exitCode: number, cause: unknown): Error {
  const error =
    cause === undefined
      ? new Error(`"${machine}" exited with code ${exitCode}`)
      : new Error(`"${machine}" ended with an uncaught error: ${errorText(cause)}`, { cause });
  return Object.assign(error, { exitCode });
}

/** Describes a thrown value, even one that cannot be converted to a string. */
export function errorText(error: unknown): string {
  // `fetch` gives the reason for a failure only in the cause.
  if (error instanceof TypeError && error.cause instanceof Error) return `${error} (caused by ${error.cause})`;
  return error instanceof Error || typeof error !== 'object'
    ? String(error)
    : inspect(error, { breakLength: Infinity });
}
