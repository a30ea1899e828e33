import { type Address, address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { classNameOf } from '../../kernel/data/plain.ts';
import { type AnyProcess, type NodeDefinition, processesOf, step } from '../../kernel/process.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import { type RunningProgram, startProgram } from '../../lab/external/child/index.ts';
import { type Declaration, declarationOf } from '../../lab/external/declaration.ts';
import { externalNode, ProgramError, withRecordedStates } from '../../lab/external/index.ts';
import { type Specification, visibilityOf } from '../../lab/external/visibility.ts';
import type { Protocol } from '../../lab/scenarios/protocol.ts';
import type { ProcessModelOptions } from '../../runtimes/check/process/options.ts';
import { shellWord } from '../../runtimes/host/shell/words.ts';
import type { Arguments } from '../arguments.ts';
import { type Command, UsageError } from '../command.ts';
import { type Exec, parseExec } from '../flags/exec.ts';
import type { Terminal } from '../terminal.ts';

type Nodes = ReadonlyMap<NodeId, NodeDefinition>;

/** Gives a command the external nodes that its flags describe, and stops their program when the command ends. */
export function withExternalNodes(
  run: (given: Arguments, terminal: Terminal, external: ExternalNodes) => Promise<number>,
): Command['run'] {
  return async (given, terminal) => {
    const external = new ExternalNodes(parseExec(given), (line) => terminal.warn(line));
    try {
      return await run(given, terminal, external);
    } finally {
      external.stop();
    }
  };
}

/**
 * Connects a module's external nodes to the program of `--exec`. Without that flag, checks that the module has no
 * external nodes.
 */
export class ExternalNodes {
  readonly exec: Exec | null;
  readonly #warn: (line: string) => void;
  #program: RunningProgram | null = null;
  /** The program's stderr that is not printed yet. */
  #stderr = '';
  #hasStarted: boolean;

  /** @param hasStarted  whether the `--exec` program is already known to start successfully */
  constructor(exec: Exec | null, warn: (line: string) => void, hasStarted = false) {
    this.#hasStarted = hasStarted;
    this.exec = exec;
    this.#warn = warn;
  }

  /** Throws if `--exec` was given. */
  refuse(why: string): void {
    if (this.exec !== null)
      throw new UsageError(`--exec replaces nodes of a protocol module, but ${why}: remove --exec`);
  }

  /** Returns the protocol with its external nodes connected. */
  connect<P extends Protocol>(protocol: P): P {
    const { name, nodes, inputs, workload } = protocol;
    // The senders of a workload's inputs are unknown until it runs, so any name may be valid.
    return { ...protocol, nodes: this.#connect(name, nodes, workload === null ? inputs : null) };
  }

  /** Like `connect`, but also reports the properties that cannot see the external nodes' state. */
  connectForSimulation<P extends Protocol>(protocol: P): P {
    const connected = this.connect(protocol);
    this.#reportVisibility(protocol.spec, protocol.nodes, connected.nodes, Object.keys(protocol.checkers).length > 0);
    return connected;
  }

  /**
   * Like `connect`, for the model checker. Also disables the module's state-space reductions, which rely on the code of
   * the replaced nodes.
   */
  connectForCheck(name: string, options: ProcessModelOptions<unknown>): ProcessModelOptions<unknown> {
    const nodes = this.#connect(name, options.nodes, options.inputs ?? []);
    const replaced = this.#replacedIn(options.nodes);
    if (replaced.length === 0) return { ...options, nodes };
    this.#reportVisibility(options, options.nodes, nodes, false);
    const { obsolete: _, symmetric: __, ...rest } = options;
    return { ...rest, nodes };
  }

  /** Adds the states to a trace of external nodes, so that it can be shown without the program. */
  record(trace: Trace, nodes: Nodes): Trace {
    return this.exec === null ? trace : withRecordedStates(trace, nodes);
  }

  stop(): void {
    this.#program?.[Symbol.dispose]();
    if (this.#hasStarted && this.#stderr !== '') this.#onStderr('\n');
  }

  #connect(name: string, nodes: Nodes, inputs: readonly { readonly from?: Address }[] | null): Nodes {
    const declarations = this.#declarationsIn(name, nodes);
    if (this.exec === null) return nodes;
    const { command, stepTimeoutMs } = this.exec;
    this.#program ??= startProgram(command, { stepTimeoutMs, onStderr: (text) => this.#onStderr(text) });
    const senders = inputs?.map(({ from }) => (from === undefined ? 'outside' : nodeOf(from)));
    const connected = new Map(nodes);
    for (const [node, { config, options }] of declarations) {
      const { peers = senders && [...new Set([...nodes.keys(), ...senders])] } = options;
      const definition = externalNode(this.#program, config, { ...options, peers });
      connected.set(node, definition);
      if (!this.#hasStarted) this.#requireStart(node, definition);
    }
    return connected;
  }

  #declarationsIn(name: string, nodes: Nodes): Map<NodeId, Declaration> {
    const names = [...nodes.keys()];
    const named = this.exec?.nodes ?? [];
    const unknown = named.find((node) => !nodes.has(node));
    if (unknown !== undefined) {
      throw new UsageError(`--exec-nodes names the unknown node '${unknown}'; expected one of: ${names.join(', ')}`);
    }
    const declarations = new Map<NodeId, Declaration>();
    for (const [node, definition] of nodes) {
      const declared = declarationOf(definition);
      if (declared !== null) declarations.set(node, declared);
      else if (named.includes(node)) {
        requireOneProcess(node, definition);
        declarations.set(node, { config: { nodes: names }, options: {} });
      }
    }
    if (this.exec === null && declarations.size > 0) {
      throw new UsageError(
        `${name} has external nodes (${[...declarations.keys()].join(', ')}): name their program with --exec COMMAND, such as --exec ${shellWord('python3 node.py')}`,
      );
    }
    if (this.exec !== null && declarations.size === 0) {
      throw new UsageError(
        `--exec needs an external node, but ${name} has none: declare one with external(config) from 'coterie/check', or add --exec-nodes with some of: ${names.join(', ')}`,
      );
    }
    return declarations;
  }

  /**
   * Checks that the `--exec` program starts. If it exits before its first reply, that is a usage error and not a
   * counterexample.
   */
  #requireStart(node: NodeId, definition: NodeDefinition): void {
    try {
      for (const [self, process] of newProcesses(node, definition)) {
        step(process, { type: 'start' }, { self, now: 0, choose: () => 0 });
      }
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      if (error.code === 'spawn' || error.code === 'exited') {
        throw new UsageError(
          `--exec must name a program that starts, from the directory ${process.cwd()}: ${error.message}`,
        );
      }
    }
    this.#hasStarted = true;
    this.#onStderr('');
  }

  #onStderr(text: string): void {
    this.#stderr += text;
    if (!this.#hasStarted) return;
    const lines = this.#stderr.split(/\r?\n/);
    const rest = lines.pop() ?? '';
    const isLong = rest.length > UNFINISHED_LINE_MAX;
    this.#stderr = isLong ? '' : rest;
    for (const line of isLong ? [...lines, rest] : lines) this.#warn(line);
  }

  #replacedIn(nodes: Nodes): (readonly [NodeId, NodeDefinition])[] {
    return [...nodes].filter(
      ([node, definition]) => this.exec?.nodes.includes(node) && declarationOf(definition) === null,
    );
  }

  /**
   * Reports properties that were written for a replaced node's class. They cannot see the external program's state, and
   * could hold vacuously.
   */
  #reportVisibility(spec: Specification, before: Nodes, after: Nodes, hasJudge: boolean): void {
    const replaced = this.#replacedIn(before).flatMap(([node, definition]) => newProcesses(node, definition));
    if (replaced.length === 0) return;
    const processes = new Map([...after].flatMap(([node, definition]) => newProcesses(node, definition)));
    const { properties, blind } = visibilityOf(
      spec,
      processes,
      replaced.map(([, process]) => process),
    );
    const nodes = replaced.map(([at, process]) => `${at} (${classNameOf(process)})`).join(', ');
    if (blind.length === properties && !hasJudge) {
      throw new UsageError(
        `after replacing ${nodes}, no property can see any node, so a verdict would mean nothing: replace fewer nodes, or write properties that read the 'state' of world.all(ExternalProcess)`,
      );
    }
    this.#warn(
      `the program replaces ${nodes}: properties that look for such a class or its fields no longer see the replaced nodes, and check only their effects on the others`,
    );
    if (blind.length > 0) {
      this.#warn(`these properties depend on a replaced node, so their results mean nothing: '${blind.join("', '")}'`);
    }
  }
}

/** A line of stderr that grows beyond this length is printed without waiting for its end. */
const UNFINISHED_LINE_MAX = 64 * 1024;

function newProcesses(node: NodeId, definition: NodeDefinition): (readonly [Address, AnyProcess])[] {
  const processes = processesOf(definition, { node, life: 1, storage: () => new MemoryStorage() });
  return Array.from(processes, ([name, process]) => [address(node, name), process]);
}

function requireOneProcess(node: NodeId, definition: NodeDefinition): void {
  const addresses = newProcesses(node, definition).map(([at]) => at);
  if (addresses.length === 1 && addresses[0] === node) return;
  throw new UsageError(
    `--exec-nodes can replace only a node with one unnamed process, but '${node}' runs ${addresses.join(', ')}`,
  );
}
