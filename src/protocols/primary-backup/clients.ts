import type { Address } from '../../kernel/address.ts';
import type { Request } from '../key-value.ts';
import { KeyValueClients, type Workload } from '../key-value-clients.ts';
import type { Message } from './messages.ts';

/** A client caches the primary, and asks the view service again only when a request times out. */
export class Clients extends KeyValueClients<Message> {
  primaries: Map<string, Address>;
  readonly viewService: Address;

  constructor(viewService: Address, firstPrimary: Address, workload: Workload) {
    super(workload);
    this.viewService = viewService;
    this.primaries = new Map(Object.keys(workload.operations).map((client) => [client, firstPrimary]));
  }

  protected override submit(request: Request): void {
    const primary = this.primaries.get(request.client);
    if (primary === undefined) this.send(this.viewService, { type: 'getPrimary', client: request.client });
    else this.send(primary, request);
  }

  protected override forgetServer(client: string): void {
    this.primaries.delete(client);
  }

  protected override onRouting(_from: Address, message: Message): void {
    if (message.type !== 'primary') return;
    this.primaries.set(message.client, message.primary);
    if (this.outstanding.has(message.client)) this.transmit(message.client);
  }
}
