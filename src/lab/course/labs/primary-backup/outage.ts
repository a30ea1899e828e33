import type { NodeId } from '../../../../kernel/address.ts';
import { type DirectedLink, linksBetween } from '../../../../runtimes/sim/faults.ts';
import { without } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { Deployment, type Roles, VIEW_SERVICE } from './deployment.ts';

/** Injects faults, and knows whether requirement 3 of the handout obliges the system to recover from them. */
export class Outage {
  readonly deployment: Deployment;
  readonly servers: readonly NodeId[];
  readonly #cluster: Cluster;
  /** Whether a server has crashed since the system last settled. */
  #hasCrashed = false;
  /** Those of the primary and the backup that have stayed healthy since the system last settled. */
  #survivors: readonly NodeId[] = [];

  constructor(cluster: Cluster, servers: readonly NodeId[]) {
    this.deployment = new Deployment(cluster, servers);
    this.servers = servers;
    this.#cluster = cluster;
  }

  get requiresRecovery(): boolean {
    return !this.#hasCrashed || this.#survivors.length > 0;
  }

  /** Waits for the settling time. All faults must have ended, and `requiresRecovery` must hold. */
  settle(): Roles {
    const roles = this.deployment.settleWithBackup();
    this.#hasCrashed = false;
    this.#survivors = [roles.primary, roles.backup];
    return roles;
  }

  crash(server: NodeId): void {
    this.#hasCrashed = true;
    this.#survivors = this.#survivors.filter((survivor) => survivor !== server);
    this.#cluster.crash(server);
  }

  reboot(server: NodeId): void {
    this.crash(server);
    this.#cluster.restart(server);
  }

  cut(links: readonly DirectedLink[]): void {
    const cutOff = links.filter((link) => link.includes(VIEW_SERVICE)).flat();
    this.#survivors = this.#survivors.filter((survivor) => !cutOff.includes(survivor));
    this.#cluster.cut(links);
  }

  /** Cuts a server's links to the view service. */
  cutOff(server: NodeId): void {
    this.cut(linksBetween([server], [VIEW_SERVICE]));
  }

  /** Cuts a server's links to the view service and the other servers. Clients still reach it. */
  isolate(server: NodeId): void {
    this.cut(linksBetween([server], [VIEW_SERVICE, ...without(this.servers, server)]));
  }

  /** Ends all faults. */
  end(): void {
    this.#cluster.heal();
    this.#cluster.restart(...this.servers);
  }
}
