import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Store } from '../../../src/exports/coterie.ts';
import type { Backend } from '../../../src/store/client/backends/backend.ts';
import { plainOptions } from '../../../src/store/embedded/member/thread-options.fixture.ts';
import { ThreadedBackend } from '../../../src/store/embedded/member/threaded.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { outliving } from '../../../src/store/recipes/embedded.fixture.ts';
import { freePorts } from '../../support/ports.ts';

/** Runs three instances of a service, configured as users would, but all in this process. */
export class Instances {
  readonly addresses: readonly string[];
  readonly #backends: readonly Backend[];
  readonly #directory: string;

  private constructor(addresses: readonly string[], backends: readonly Backend[], directory: string) {
    this.addresses = addresses;
    this.#backends = backends;
    this.#directory = directory;
  }

  static async start(): Promise<Instances> {
    const directory = await mkdtemp(join(tmpdir(), 'coterie-instances-'));
    const places = (await freePorts(3)).map(
      (port, index) => ['abc'[index] ?? '', { host: '127.0.0.1', port }] as const,
    );
    const cluster = new Map(places);
    const start = ([name]: (typeof places)[number]): Promise<Backend> =>
      ThreadedBackend.start({ type: 'instance', instances: cluster }, plainOptions(join(directory, name), name));
    const backends = await Promise.all(places.map(start));
    return new Instances(
      places.map(([, { host, port }]) => `${host}:${port}`),
      backends,
      directory,
    );
  }

  /** Returns a store on the last instance. Closing that store leaves the instance running. */
  connect(): Store {
    const [last] = this.#backends.slice(-1);
    if (last === undefined) throw new Error('there are three instances');
    return new BackedStore(outliving(last));
  }

  async stop(): Promise<void> {
    for (const backend of this.#backends) await backend.close();
    await rm(this.#directory, { recursive: true });
  }
}
