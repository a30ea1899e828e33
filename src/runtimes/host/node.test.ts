// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { after } from 'node:test';
import { setTimeout as passed } from 'node:timers/promises';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { PATIENCE_MS } from '../../../test/support/until.ts';
import { nodeSuite, type Scenario } from '../../kernel/node.suite.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import type { StorageEngine } from './durable-storage.ts';
import type { Host } from './host.ts';
import { MemoryDisk } from './memory-disk.fixture.ts';
import { openHost } from './test-host.fixture.ts';

/** When the node crashes in each run: after this many milliseconds, or at its first output. */
const CRASHES = [0, 1, 2, 4, 8, 16, 32, 'output'] as const;
const LATE_MS = 200;
const DISK_MS = 3;
/** Time for a scenario's remaining work to finish once its outcome is complete. */
const QUIET_MS = 50;

const cleanings: (() => Promise<void>)[] = [];
const clean = { after: (remove: () => Promise<void>): unknown => cleanings.push(remove) };

nodeSuite(
  'host',
  async (scenario) => {
    const crashes = CRASHES.map((moment) => (moment === 'output' && scenario.isSilentAtFirst ? LATE_MS : moment));
    const moments = scenario.crashes ? crashes : [null, null];
    return Promise.all(moments.map((moment) => new Run(scenario, moment).outcome()));
  },
  { isExhaustive: false },
);

after(async () => {
  for (const remove of cleanings) await remove();
});

/** Runs a node on an in-memory disk, which a crash detaches from the node. */
class Run {
  readonly #scenario: Scenario;
  readonly #moment: number | 'output' | null;
  readonly #storages = new Map<string, MemoryStorage>();
  readonly #seen: unknown[] = [];
  #disk = new MemoryDisk();
  #life = 0;

  constructor(scenario: Scenario, moment: number | 'output' | null) {
    this.#scenario = scenario;
    this.#moment = moment;
  }

  async outcome(): Promise<string> {
    const directory = temporaryDirectory(clean);
    let host = await this.#open(directory);
    await using _ = { [Symbol.asyncDispose]: () => host.close() };
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, this.#scenario.pauseMs ?? 0);
    if (this.#moment !== null) {
      if (this.#moment === 'output') await this.#until('output', () => this.#seen.length > 0);
      else await passed(this.#moment);
      this.#life += 1;
      this.#disk = new MemoryDisk(this.#disk.files);
      for (const storage of this.#storages.values()) storage.crash();
      await host.close();
      host = await this.#open(directory);
    }
    await this.#until('allowed outcome', () => this.#scenario.outcomes.includes(this.#seen.join(' ')));
    await passed(QUIET_MS);
    return this.#seen.join(' ');
  }

  #open(directory: string): Promise<Host> {
    const life = this.#life;
    this.#disk.beforeWrite = () => passed(DISK_MS);
    return openHost(directory, {
      node: 'n',
      definition: this.#scenario.definition,
      disk: this.#disk,
      openStorage: () => this.#engine(life),
      onOutput: (_process, output) => {
        if (this.#life === life) this.#seen.push(output);
      },
    });
  }

  #engine(life: number): StorageEngine {
    return {
      storage: (name) => {
        const storage = this.#storages.get(name) ?? new MemoryStorage();
        this.#storages.set(name, storage);
        const flush = async (): Promise<void> => {
          storage.beginFlush();
          await passed(DISK_MS);
          if (this.#life === life) storage.completeFlush();
        };
        return Object.assign(storage, { flush });
      },
      storages: () => this.#storages.keys(),
      erase: async (name) => {
        if (this.#life === life) this.#storages.delete(name);
      },
      reclaim: async () => undefined,
      close: async () => undefined,
    };
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    for (const deadline = performance.now() + PATIENCE_MS; !isSo(); await passed(1))
      assert(performance.now() < deadline, `no ${what} (crash: ${this.#moment}); got "${this.#seen.join(' ')}"`);
  }
}
