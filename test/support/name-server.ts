import dns from 'node:dns';
import { isIP } from 'node:net';
import type { TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';

/** Answers all lookups of this process during a test, so that no name reaches a real resolver. */
export class NameServer {
  /** The address to which every name resolves. */
  address = '127.0.0.1';
  delayMs = 0;
  lookups = 0;
  /** Peak number of concurrent lookups of one name. */
  concurrentMax = 0;
  readonly #running = new Map<string, number>();

  constructor(t: TestContext) {
    t.mock.method(dns.promises, 'lookup', async (name) => [await this.#lookUp(name)]);
    t.mock.method(dns, 'lookup', (name, ...rest) => {
      const [options, callback] = [rest[0], rest.at(-1)];
      void this.#lookUp(name).then((found) =>
        options?.all ? callback(null, [found]) : callback(null, found.address, found.family),
      );
    });
  }

  async #lookUp(name: string): Promise<dns.LookupAddress> {
    if (isIP(name) !== 0) return { address: name, family: isIP(name) };
    this.lookups += 1;
    this.concurrentMax = Math.max(this.concurrentMax, this.#count(name, 1));
    await setTimeout(this.delayMs);
    this.#count(name, -1);
    return { address: this.address, family: 4 };
  }

  #count(name: string, change: number): number {
    const count = (this.#running.get(name) ?? 0) + change;
    this.#running.set(name, count);
    return count;
  }
}
