import type { Address } from '../../kernel/address.ts';
import type { Request } from '../key-value.ts';
import { KeyValueClients, type Workload } from '../key-value-clients.ts';
import type { Redirect } from './raft.ts';

/** Section 8: a client tries a random server, follows redirects, and starts over when a request times out. */
export class Clients extends KeyValueClients<Request | Redirect> {
  /** The server that each client believes to be the leader. */
  leaders: Map<string, Address> = new Map();
  readonly servers: readonly Address[];

  constructor(servers: readonly Address[], workload: Workload) {
    super(workload);
    this.servers = servers;
  }

  protected override submit(request: Request): void {
    const server = this.leaders.get(request.client) ?? this.choose(this.servers);
    this.leaders.set(request.client, server);
    this.send(server, request);
  }

  protected override forgetServer(client: string): void {
    this.leaders.delete(client);
  }

  protected override onRouting(_from: Address, message: Request | Redirect): void {
    if (message.type !== 'redirect' || !this.awaits(message)) return;
    this.leaders.set(message.client, message.leader);
    this.transmit(message.client);
  }
}
