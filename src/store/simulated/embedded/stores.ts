/**
 * Implements `open()` in simulated programs. An embedded cluster keeps its initial members: replacing one is not
 * supported.
 */
import { resolve } from 'node:path';
import type { NodeId } from '../../../kernel/address.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { perProgram } from '../../../runtimes/programs/program.ts';
import { DirectoryError, InUseError, MemberError } from '../../client/kv/errors.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import type { OpenSettings } from '../../facade/simulated-connect.ts';
import type { Store } from '../../facade/store.ts';
import { simulatedDiskSpace } from '../../machine/node.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { TIMEOUT_DEFAULT_MS } from '../../server/keyspace/dispatcher.ts';
import { defineMemberNode } from '../../server/member/node-definition.ts';
import type { MemberOptions } from '../../server/member/options.ts';
import { trackWrites } from '../points/store-writes.ts';
import { SimulatedDirectory } from './directory.ts';
import { EmbeddedMember, type Opener, type PeerMessage } from './member.ts';

const POLL_INTERVAL_MS = 50;
const membersOf = perProgram((): EmbeddedMember[] => []);

/** The embedded stores of one run. */
export class EmbeddedStores {
  /** The data directories, by machine and then by absolute path. */
  readonly #directories = new Map<NodeId, Map<string, SimulatedDirectory>>();
  /** The `cluster` with which each directory or address was first used. */
  readonly #clusters = new Map<SimulatedDirectory | string, string>();
  /** The directory of each member of a cluster that has ever started, by its address. */
  readonly #started = new Map<string, SimulatedDirectory>();
  readonly #clusterMachines = new Set<NodeId>();

  /** The machines on which a member of a cluster has started so far. */
  get clusterMachines(): NodeId[] {
    return [...this.#clusterMachines];
  }

  async open({ signal, timeoutMs = TIMEOUT_DEFAULT_MS, ...settings }: OpenSettings, opener: Opener): Promise<Store> {
    const { program, incarnation, machine } = opener;
    const own = settings.cluster?.get(settings.name);
    const options = { ...settings, ...(own && { clientAddress: formatEndpoint(own) }) };
    const directory = this.#directoryFor(options, opener);
    const addresses = this.#register(options, directory, opener);
    if (own !== undefined) this.#clusterMachines.add(machine.id);
    const embedded = new EmbeddedMember(options, directory, opener, timeoutMs);
    const members = membersOf(program);
    members.push(embedded);
    incarnation.onExternalMessage = ({ to, from, message }) =>
      members.find(({ port }) => String(port) === to)?.receive(from, message as PeerMessage);
    if (machine.disk.isFull) this.onDiskSpace(machine.id, false);
    // As in a real process, a new cluster waits for all of its instances, and a restarted instance for a leader.
    const isReady = (): boolean => embedded.member.hasLeader && addresses.every((at) => this.#started.has(at));
    try {
      while (own !== undefined && !isReady()) await incarnation.clock.wait(POLL_INTERVAL_MS, signal);
      const { member } = embedded;
      await member.settleLeases(signal).finally(program.keepAlive());
      await (own === undefined ? member.applyRetention() : member.catchUp()).finally(program.keepAlive());
    } catch (error) {
      await embedded.close();
      throw error;
    }
    // A write waits for a disk or for other instances, and can time out. A single member in memory has neither.
    const canTimeOut = options.directory !== null || own !== undefined;
    const path = { timeoutMs: canTimeOut ? timeoutMs : null, isOrdered: addresses.length <= 1 };
    return new BackedStore(trackWrites(embedded, incarnation, path));
  }

  onDiskSpace(machine: NodeId, hasSpace: boolean): void {
    for (const directory of this.#directories.get(machine)?.values() ?? [])
      directory.deliver(REPLICA, simulatedDiskSpace(hasSpace));
  }

  /** Returns a diagnostic that lists the cluster instances that `open()` is still waiting for, if any. */
  describeMissing(): string[] {
    const missing = [...this.#clusters.keys()].filter((at) => typeof at === 'string' && !this.#started.has(at));
    if (missing.length === 0) return [];
    return [
      `open() waits for the instances at ${missing.join(', ')}: start all instances at once, each on the machine that "cluster" names`,
    ];
  }

  #directoryFor(options: MemberOptions, { machine }: Opener): SimulatedDirectory {
    const { name, directory: given } = options;
    const create = () => new SimulatedDirectory(name, defineMemberNode(options, false), machine, given === null);
    if (given === null) return create();
    const directories = this.#directories.get(machine.id) ?? new Map<string, SimulatedDirectory>();
    const path = resolve(given);
    const directory = directories.get(path) ?? create();
    this.#directories.set(machine.id, directories.set(path, directory));
    if (directory.isUp) throw new InUseError(`"${given}" is already open in this process: close that store first`);
    if (directory.id === name) return directory;
    throw new DirectoryError(
      'directoryForeign',
      `"${given}" belongs to member "${directory.id}": got the name "${name}"`,
    );
  }

  /** Checks a member's address and cluster against those used so far. Returns the addresses of all instances. */
  #register(
    { cluster, clientAddress }: MemberOptions,
    directory: SimulatedDirectory,
    { program, incarnation, machine }: Opener,
  ): string[] {
    if (clientAddress !== undefined) {
      const own = incarnation.locate(clientAddress);
      if (own?.machine !== machine.id) {
        throw new MemberError(
          'addressUnavailable',
          `cannot listen at ${clientAddress}: in "cluster", give this instance its machine's name, "${machine.id}"`,
        );
      }
      if (membersOf(program).some(({ port }) => port === own.port))
        throw new MemberError('portInUse', `cannot listen at ${clientAddress}: the port is in use`);
    }
    const qualify = (at: string): string => (/^(?:localhost:|127\.|\[::1])/.test(at) ? `${at} on "${machine.id}"` : at);
    const instances = new Map(Array.from(cluster ?? [], ([name, at]) => [name, qualify(formatEndpoint(at))]));
    const label = [...instances].sort().join();
    const keys = [directory, ...instances.values()];
    const at = instances.get(directory.id);
    const hasMoved = at !== undefined && (this.#started.get(at) ?? directory) !== directory;
    if (hasMoved || keys.some((key) => (this.#clusters.get(key) ?? label) !== label)) {
      program.refuse(
        "open() that changes a cluster's members",
        'give all instances the same "cluster", and each the same directory at every start',
      );
    }
    for (const key of keys) this.#clusters.set(key, label);
    if (at !== undefined) this.#started.set(at, directory);
    return [...instances.values()];
  }
}
