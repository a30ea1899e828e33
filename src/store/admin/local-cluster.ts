import { setTimeout } from 'node:timers/promises';
import { CHECKING_DATA } from '../../runtimes/host/log.ts';
import { WITHOUT_TLS } from '../api/security/options.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { AdminError } from './errors.ts';
import { type Exit, type LocalNode, LocalNodeProcess } from './local-member.ts';
import { probe } from './status.ts';

const ELECTION_TIMEOUT_MS = 30_000;
const PROBE_INTERVAL_MS = 50;
/**
 * Delay before a member's log line or exit is reported. On Ctrl-C, members log each other's exit before this process
 * sees the signal. By the end of the delay this process is stopping too, and drops those lines.
 */
const REPORT_DELAY_MS = 200;

export interface LocalClusterOptions {
  /** Path of the program's entry point, which each member's process runs. */
  readonly main: string;
  readonly connectOptions: ConnectOptions;
  onServing(node: LocalNode, pid: number): Promise<void>;
  /** `isRemoved` is true if the member exited because it was removed from the cluster. */
  onExit(node: LocalNode, exit: Exit & { readonly pid: number; readonly isRemoved: boolean }): Promise<void>;
  /** Receives the members' log lines, each prefixed with the member's name. */
  onLog(line: string): void;
}

/** Runs a cluster on this machine, with one child process per member. Members that exit are not restarted. */
export class LocalCluster {
  readonly #nodes: readonly LocalNode[];
  readonly #options: LocalClusterOptions;
  readonly #processes: LocalNodeProcess[] = [];
  /**
   * Log lines held back during start-up, when members are expected to report that they cannot reach each other. Null once
   * a leader is elected.
   */
  #startupLog: string[] | null = [];
  /** Names of the members that have logged their removal from the cluster. */
  readonly #removed = new Set<string>();
  #isStopping = false;

  constructor(nodes: readonly LocalNode[], options: LocalClusterOptions) {
    this.#nodes = nodes;
    this.#options = options;
  }

  /** Starts all members, and returns the name of the first leader. Call `stop` afterwards, even if this throws. */
  async start(): Promise<string> {
    await Promise.all(this.#nodes.map((node) => this.#startMember(node)));
    const leader = await this.#waitForLeader();
    this.#startupLog = null;
    return leader;
  }

  async allExited(): Promise<void> {
    await Promise.all(this.#processes.map(({ exited }) => exited));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#processes.map((member) => member.stop()));
  }

  async #startMember(node: LocalNode): Promise<void> {
    const member = new LocalNodeProcess(this.#options.main, node, (line) => {
      if (line.includes('was removed from its cluster')) this.#removed.add(node.name);
      void this.#log(line.replace(/^coterie:/, `${node.name}:`));
    });
    this.#processes.push(member);
    await member.serving;
    void member.exited.then((exit) => this.#onExit(member, exit));
    await this.#options.onServing(node, member.pid);
  }

  async #onExit({ node, pid }: LocalNodeProcess, exit: Exit): Promise<void> {
    await setTimeout(REPORT_DELAY_MS, undefined, { ref: false });
    if (this.#isStopping) return;
    // Print this member's buffered start-up log, which may explain why it exited.
    for (const line of this.#startupLog ?? []) if (line.startsWith(`${node.name}: `)) this.#options.onLog(line);
    await this.#options.onExit(node, { ...exit, pid, isRemoved: this.#removed.has(node.name) });
  }

  async #waitForLeader(): Promise<string> {
    const endpoints = this.#nodes.map(({ client }) => client);
    const deadline = Date.now() + ELECTION_TIMEOUT_MS;
    while (Date.now() < deadline && !this.#isStopping) {
      const statuses = await probe(endpoints, this.#options.connectOptions);
      for (const { leader } of statuses.values()) if (leader !== null) return leader;
      await setTimeout(PROBE_INTERVAL_MS);
    }
    for (const line of this.#startupLog ?? []) this.#options.onLog(line);
    throw new AdminError(`no leader was elected within ${ELECTION_TIMEOUT_MS / 1000} s: see the members' log lines`);
  }

  async #log(line: string): Promise<void> {
    await setTimeout(REPORT_DELAY_MS, undefined, { ref: false });
    if (this.#isStopping || line.includes(WITHOUT_TLS.slice(0, WITHOUT_TLS.indexOf("'coterie")))) return;
    const explainsWait = line.includes(CHECKING_DATA);
    if (this.#startupLog === null || explainsWait) this.#options.onLog(line);
    else this.#startupLog.push(line);
  }
}
