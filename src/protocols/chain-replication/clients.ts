import type { Address } from '../../kernel/address.ts';
import type { Request } from '../key-value.ts';
import { KeyValueClients, type Workload } from '../key-value-clients.ts';
import type { Message } from './messages.ts';

/** A client caches the chain, and asks the master for it again only when a request times out. */
export class Clients extends KeyValueClients<Message> {
  chains: Map<string, readonly Address[]>;
  readonly master: Address;

  constructor(master: Address, firstChain: readonly Address[], workload: Workload) {
    super(workload);
    this.master = master;
    this.chains = new Map(Object.keys(workload.operations).map((client) => [client, firstChain]));
  }

  protected override submit(request: Request): void {
    const chain = this.chains.get(request.client);
    const server = chain === undefined ? undefined : this.serverFor(request, chain);
    if (server === undefined) this.send(this.master, { type: 'getChain', client: request.client });
    else this.send(server, request);
  }

  protected serverFor({ operation }: Request, chain: readonly Address[]): Address | undefined {
    return chain.at(operation.type === 'get' ? -1 : 0);
  }

  protected override forgetServer(client: string): void {
    this.chains.delete(client);
  }

  protected override onRouting(_from: Address, message: Message): void {
    if (message.type !== 'chain') return;
    this.chains.set(message.client, message.chain);
    if (this.outstanding.has(message.client)) this.transmit(message.client);
  }
}
