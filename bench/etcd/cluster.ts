import { spawnSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, credentials } from '@grpc/grpc-js';
import type { Method } from '../../src/store/api/codec.ts';
import { maintenanceService, type StatusResponse } from '../../src/store/api/maintenance_pb.ts';
import { MAIN } from '../../test/support/paths.ts';
import { freePorts } from '../../test/support/ports.ts';
import { cpuSecondsOf, mebibytesOf } from '../../test/support/process-usage.ts';
import { Subprocess } from '../../test/support/subprocess.ts';
import { usageError } from '../flags.ts';

/** The environment variable `ETCD` names another binary than the one on the path. */
const ETCD_PROGRAM = process.env['ETCD'] || 'etcd';
const NAMES = [...'abcdefghijklmnopqrstuvwxyz'];
export const MEMBERS_MAX: number = NAMES.length;
const MOVE_ATTEMPTS_MAX = 5;
const READY_MS_MAX = 180_000; // etcd reads all its keys when it starts
const STOP_MS_MAX = 10_000;
const ETCD_BYTES_MAX = 8 * 2 ** 30; // it takes 2 GiB by default, which is too little for ten million keys

/** A system under test: builds each member's command line. */
export interface System {
  readonly name: string;
  readonly command: (member: MemberPlan, members: readonly MemberPlan[]) => readonly string[];
}

/** Proxies that carry the traffic between members. */
export interface PeerNetwork {
  /** Starts a proxy to a peer address, and returns the proxy's address. */
  relay(to: string): Promise<string>;
  /** Called before any member connects. */
  onSpawned?(members: readonly Member[]): void;
}

interface MemberPlan {
  readonly name: string;
  readonly directory: string;
  readonly client: string;
  readonly peer: string;
  /** Peer address that the other members connect to. */
  advertised: string;
}

export const COTERIE: System = {
  name: 'coterie',
  command: ({ name, directory, client, peer }, members) => [
    process.execPath,
    MAIN,
    'serve',
    ...['--name', name, '--data', directory, '--client', client, '--peer', peer],
    ...['--cluster', members.map((member) => `${member.name}=${member.advertised}`).join(',')],
  ],
};

export const ETCD: System = {
  name: 'etcd',
  command: ({ name, directory, client, peer, advertised }, members) => [
    ETCD_PROGRAM,
    ...['--name', name, '--data-dir', directory, '--log-level', 'error', '--logger', 'zap'],
    ...['--quota-backend-bytes', `${ETCD_BYTES_MAX}`],
    ...['--listen-client-urls', `http://${client}`, '--advertise-client-urls', `http://${client}`],
    ...['--listen-peer-urls', `http://${peer}`, '--initial-advertise-peer-urls', `http://${advertised}`],
    ...['--initial-cluster', members.map((member) => `${member.name}=http://${member.advertised}`).join(',')],
  ],
};

/** Returns the first line of `etcd --version`, or null where it is not installed. */
export function etcdVersion(): string | null {
  const { error, stdout } = spawnSync(ETCD_PROGRAM, ['--version'], { encoding: 'utf8' });
  if (error !== undefined && ETCD_PROGRAM !== 'etcd') usageError(`cannot run ETCD=${ETCD_PROGRAM}: ${error.message}`);
  if (error !== undefined) return null;
  const [line = ''] = stdout.split('\n');
  if (!line.startsWith('etcd')) usageError(`${ETCD_PROGRAM} is not etcd: its --version printed "${line}"`);
  return line;
}

/** Runs members as real processes on this machine, and measures them from outside. */
export class Cluster {
  readonly name: string;
  readonly members: readonly Member[];

  private constructor(name: string, members: readonly Member[]) {
    this.name = name;
    this.members = members;
  }

  /** Starts the members, reusing any data in the directory, and waits until they agree on a leader. */
  static async start(
    { name, command }: System,
    directory: string,
    size = 3,
    network: PeerNetwork | null = null,
  ): Promise<Cluster> {
    const ports = await freePorts(2 * size);
    const plans = NAMES.slice(0, size).map((member, index) => ({
      name: member,
      directory: join(directory, name, member),
      client: `127.0.0.1:${ports[index]}`,
      peer: `127.0.0.1:${ports[size + index]}`,
      advertised: '',
    }));
    for (const plan of plans) plan.advertised = (await network?.relay(plan.peer)) ?? plan.peer;
    await mkdir(join(directory, name), { recursive: true });
    const cluster = new Cluster(
      name,
      plans.map((plan) => new Member(plan, command(plan, plans))),
    );
    network?.onSpawned?.(cluster.members);
    try {
      await cluster.leader();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** The leader's client address, once every member follows it. */
  async leader(): Promise<string> {
    const member = await this.#leader();
    return member.address;
  }

  async roles(): Promise<{ readonly leader: Member; readonly others: readonly Member[] }> {
    const leader = await this.#leader();
    return { leader, others: this.members.filter((member) => member !== leader) };
  }

  async moveLeader(target: Member): Promise<void> {
    for (let attempts = 0; ; attempts++) {
      const leader = await this.#leader();
      if (leader === target) return;
      if (attempts === MOVE_ATTEMPTS_MAX)
        throw new Error(`${this.name} did not move its leader in ${attempts} attempts`);
      const status = await target.status();
      if (status !== null) await leader.call(maintenanceService.moveLeader, { target: status.memberId });
    }
  }

  /** Returns the own memory (`RssAnon`) of the largest member. */
  ownMebibytes(): number {
    return Math.max(...this.members.map((member) => member.ownMebibytes()));
  }

  /** Returns the seconds of processor time that all members used so far. */
  cpuSeconds(): number {
    return this.members.reduce((sum, member) => sum + member.cpuSeconds(), 0);
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }

  /** Faster than `stop()`: an etcd leader whose followers are stopping too waits for seconds to hand over. */
  async kill(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    await this.stop();
  }

  /** Waits until all members agree on a leader. */
  async #leader(): Promise<Member> {
    const deadline = Date.now() + READY_MS_MAX;
    for (;;) {
      const statuses = await Promise.all(this.members.map((member) => member.status()));
      const leaders = new Set(statuses.map((status) => status?.leaderId ?? 0n));
      const index = statuses.findIndex((status) => status !== null && status.memberId === status.leaderId);
      const member = this.members[index];
      if (leaders.size === 1 && member) return member;
      const ended = this.members.find((each) => !each.isRunning);
      if (ended !== undefined) throw new Error(`a member of ${this.name} ended:\n${ended.complaints}`);
      if (Date.now() > deadline) throw new Error(`${this.name} has no leader after ${READY_MS_MAX} ms`);
      await delay(100);
    }
  }
}

export class Member extends Subprocess {
  readonly address: string;
  readonly peer: string;
  readonly #command: readonly string[];
  readonly #client: Client;

  constructor({ name, client, peer }: MemberPlan, command: readonly string[]) {
    super(name);
    this.address = client;
    this.peer = peer;
    this.#command = command;
    this.start();
    this.#client = new Client(client, credentials.createInsecure());
  }

  /** Starts it on its data directory, and does not wait until it serves. */
  start(): void {
    const [file = '', ...words] = this.#command;
    this.spawn(file, words, { stdio: ['ignore', 'ignore', 'pipe'] });
  }

  /** Returns null while the member does not answer. */
  status(): Promise<StatusResponse | null> {
    return this.call(maintenanceService.status, {});
  }

  /** Returns null if the call fails. */
  call<Q, S>({ path, request, response }: Method<Q, S>, message: Q): Promise<S | null> {
    const options = { deadline: Date.now() + 2_000, waitForReady: true };
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(
        path,
        Buffer.from,
        response.decode,
        request.encode(message),
        options,
        (_error, reply) => resolve(reply ?? null),
      );
    });
  }

  cpuSeconds(): number {
    return cpuSecondsOf(this.pid);
  }

  ownMebibytes(): number {
    return mebibytesOf(this.pid);
  }

  override stop(): Promise<number | null> {
    this.#client.close();
    return this.end('SIGTERM', STOP_MS_MAX);
  }
}
