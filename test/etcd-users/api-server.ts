/** Runs an unmodified kube-apiserver on loopback, and calls its REST API. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/program.ts';
import { tool } from '../support/tools.ts';
import { until } from '../support/until.ts';

export const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

export class ApiServer {
  readonly #directory: string;
  readonly #port: number;
  readonly #flags: readonly string[];
  readonly #token = randomUUID();
  #program: Program | null = null;

  private constructor(directory: string, port: number, flags: readonly string[]) {
    this.#directory = directory;
    this.#port = port;
    this.#flags = flags;
  }

  /** @param endpoints  the store's client addresses, as HOST:PORT */
  static async create(endpoints: readonly string[], ...flags: string[]): Promise<ApiServer> {
    const directory = await mkdtemp(join(tmpdir(), 'coterie-kubernetes-'));
    const [port] = await freePorts(1);
    const servers = `--etcd-servers=${endpoints.map((endpoint) => `http://${endpoint}`).join(',')}`;
    const server = new ApiServer(directory, port, [servers, ...flags]);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await writeFile(join(directory, 'accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
    await writeFile(join(directory, 'tokens.csv'), `${server.#token},admin,admin,system:masters\n`);
    return server;
  }

  async start(): Promise<void> {
    this.#program = new Program(tool('kube-apiserver'), [
      ...this.#flags,
      ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${this.#port}`],
      '--endpoint-reconciler-type=none', // a Service's endpoint must not be a loopback address
      '--service-cluster-ip-range=10.96.0.0/24',
      '--authorization-mode=RBAC',
      `--cert-dir=${this.#directory}`,
      `--token-auth-file=${join(this.#directory, 'tokens.csv')}`,
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${join(this.#directory, 'accounts.key')}`,
      `--service-account-signing-key-file=${join(this.#directory, 'accounts.key')}`,
    ]);
    await this.#program.during(this.#answers('/readyz').then(() => this.#answers('/api/v1/namespaces/default')));
  }

  async #answers(path: string): Promise<void> {
    const program = this.#program;
    await until(
      async () => {
        const response = await this.call('GET', path).catch(() => null);
        return response?.status === 200 || this.#program !== program || undefined;
      },
      () => `GET ${path} does not succeed`,
    );
  }

  /** Writes the administrator's kubeconfig, and returns its path. */
  async writeKubeconfig(): Promise<string> {
    const file = join(this.#directory, 'kubeconfig');
    const cluster = { server: `https://127.0.0.1:${this.#port}`, 'certificate-authority': 'apiserver.crt' };
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    };
    await writeFile(file, JSON.stringify(config), { mode: 0o600 });
    return file;
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
    this.#program = null;
  }

  async close(): Promise<void> {
    await this.kill();
    await rm(this.#directory, { recursive: true, force: true });
  }

  async call(method: string, path: string, body?: object) {
    const response = await this.#send(method, path, body);
    const content = await text(response);
    const isJson = response.headers['content-type']?.startsWith('application/json');
    return { status: response.statusCode, body: isJson ? JSON.parse(content) : content };
  }

  /** Returns the body of a call that must succeed. */
  async ok(method: string, path: string, body?: object) {
    const response = await this.call(method, path, body);
    assert(response.status < 300, `${method} ${path}: ${JSON.stringify(response)}`);
    return response.body;
  }

  /**
   * Creates a ConfigMap, and retries while the store fails over. Tolerates that an earlier attempt may have created it.
   */
  async createConfigMap(name: string): Promise<void> {
    let last: unknown;
    await until(
      async () => {
        last = await this.call('POST', CONFIG_MAPS, { metadata: { name }, data: { name } });
        return last.status === 201 || last.body.reason === 'AlreadyExists' || undefined;
      },
      () => `${name} was not created: ${JSON.stringify(last)}`,
    );
  }

  /** Yields a watch's events. A refusal of the request is yielded as an ERROR event, as client-go treats both alike. */
  async *watch(path: string, query: string) {
    const response = await this.#send('GET', `${path}?watch=true&${query}`);
    try {
      if (response.statusCode !== 200) yield { type: 'ERROR', object: JSON.parse(await text(response)) };
      else for await (const line of createInterface({ input: response })) yield JSON.parse(line);
    } finally {
      response.destroy();
    }
  }

  /** Sums the samples of a metric that have all of the labels, such as `resource="configmaps"`. */
  async metric(name: string, ...labels: string[]): Promise<number> {
    const lines = (await this.ok('GET', '/metrics')).split('\n');
    return lines
      .filter((line) => line.startsWith(`${name}{`) && labels.every((label) => line.includes(label)))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const ca = await readFile(join(this.#directory, 'apiserver.crt'));
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    };
    return new Promise((resolve, reject) => {
      request({ host: '127.0.0.1', port: this.#port, method, path, headers, ca }, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
  }
}

export function namesOf(list): string[] {
  return list.items.map(({ metadata }) => metadata.name);
}
