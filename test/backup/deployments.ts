/**
 * Deployments of the example shop on each kind of store, with a continuous backup, as processes that a test can kill.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { BOUNDS_ACROSS_SHARDS } from '../../bench/checkout/coterie-shop.ts';
import { coterie } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { IS_WIDE } from '../support/seeds.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { Etcd } from '../support/servers/etcd.ts';
import { Subprocess } from '../support/subprocess.ts';
import type { ServiceSettings } from './shop.ts';

/** Kills a process, and starts it again after `whileDown`. */
export type Crash = (whileDown: () => Promise<void>) => Promise<void>;

export interface Deployment {
  readonly services: readonly Service[];
  readonly crashes: readonly Crash[];
}

export interface Site {
  readonly directory: string;
  /** The backup's destination. `env` has the environment variables that a process needs to reach it. */
  readonly to: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether the credentials come from AWS's SDK. */
  readonly hasRole: boolean;
  readonly started: AsyncDisposableStack;
}

export class Service extends Subprocess {
  readonly #settings: ServiceSettings;
  readonly #env: Site['env'];
  #earlierOutput = '';

  constructor({ env, hasRole, started }: Site, settings: ServiceSettings) {
    super('the shop');
    this.#settings = { ...settings, hasRole };
    this.#env = env;
    started.use(this);
  }

  get acknowledged(): { readonly id: string; readonly acknowledgedAtMs: number }[] {
    const lines = (this.#earlierOutput + this.stdout).split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }

  async open(): Promise<this> {
    this.#earlierOutput += this.stdout;
    await this.fork(join(import.meta.dirname, 'service.fixture.ts'), [JSON.stringify(this.#settings)], {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    }).ready();
    return this;
  }

  async ask(request: 'stock' | 'start' | 'stop' | { readonly revision: number }): Promise<unknown> {
    this.child.send(request);
    return (await this.during(once(this.child, 'message')))[0];
  }

  readonly crash: Crash = async (whileDown) => {
    await this.kill();
    await whileDown();
    await this.open();
    await this.ask('start');
  };
}

async function embedded(site: Site, all: readonly ServiceSettings[]): Promise<Deployment> {
  const services = await Promise.all(all.map((settings) => new Service(site, settings).open()));
  return { services, crashes: services.map(({ crash }) => crash) };
}

async function followed(site: Site, endpoints: readonly string[], servers: readonly Crash[]): Promise<Deployment> {
  const uploader = site.started.use(new Subprocess('the uploader'));
  const follow = async (): Promise<void> => {
    const words = ['backup', site.to, '--follow', '--endpoints', endpoints.join()];
    uploader.fork(MAIN, site.hasRole ? [...words, '--aws-credentials'] : words, { env: site.env });
  };
  // Restart the command as a supervisor would, because it exits if its first attempt fails.
  let isSupervised = true;
  const supervisor = setInterval(() => isSupervised && !uploader.isRunning && follow(), 500);
  site.started.defer(() => clearInterval(supervisor));
  const crashUploader: Crash = async (whileDown) => {
    isSupervised = false;
    await uploader.kill();
    await whileDown();
    isSupervised = true;
  };
  return { services: [await new Service(site, { endpoints }).open()], crashes: [crashUploader, ...servers] };
}

export const DEPLOYMENTS: Readonly<Record<string, (site: Site) => Promise<Deployment>>> = {
  plain: (site) => embedded(site, [{ directory: site.directory, options: { backup: { to: site.to } } }]),

  shared(site) {
    const settings = { directory: site.directory, options: { shared: true, backup: { to: site.to } } };
    return embedded(site, [settings, settings]);
  },

  async replicated(site) {
    const [a, b, c] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const cluster = { a, b, c };
    const settings = Object.keys(cluster).map((name) => ({
      directory: join(site.directory, name),
      options: { name, cluster, backup: { to: site.to } },
    }));
    return await embedded(site, settings);
  },

  async sharded(site) {
    const cluster = await TestCluster.start(IS_WIDE ? 3 : 1);
    site.started.defer(() => cluster.close());
    const { endpoints, nodes } = cluster;
    const grown = await coterie([
      'shards',
      'grow',
      '--at',
      BOUNDS_ACROSS_SHARDS.join(),
      '--endpoints',
      endpoints.join(),
    ]);
    assert.equal(grown.code, 0, grown.stderr);
    const crashes = nodes.map(
      (node): Crash =>
        async (whileDown) => {
          await node.kill();
          await whileDown();
          await node.start();
        },
    );
    return await followed(site, endpoints, crashes);
  },

  async etcd(site) {
    const etcd = await Etcd.start();
    site.started.defer(() => etcd.stop());
    return await followed(site, [etcd.address], [(whileDown) => etcd.crash(whileDown)]);
  },
};
