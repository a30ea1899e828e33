import { randomUUID } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { freePorts } from '../ports.ts';
import { Subprocess } from '../subprocess.ts';
import { skipWithout, tool } from '../tools.ts';
import { until } from '../until.ts';
import type { BucketRequest, BucketResponse } from './bucket-gateway.ts';

export const BUCKET = 'backups';
const CREDENTIALS = { accessKeyId: 'test-access-key', secretAccessKey: 'test-secret-key' };
const PARTS = ['s3', 'master', 'volume', 'filer'];
const PORT_FLAGS = PARTS.flatMap((part) => [`-${part}.port`, `-${part}.port.grpc`]);
const FLAGS = [
  '-ip=127.0.0.1',
  '-ip.bind=127.0.0.1',
  '-s3',
  '-s3.port.iceberg=0',
  '-master.telemetry=false',
  '-master.peers=none', // a single master, which waits for no election
  '-master.volumeSizeLimitMB=1024',
  '-volume.max=100',
  '-volume.minFreeSpace=0',
];

export function skipWithoutS3(): string | false {
  return skipWithout('weed');
}

/** SeaweedFS on loopback, with the bucket `BUCKET`. It checks signatures. */
export class S3Server implements AsyncDisposable {
  readonly endpoint: string;
  readonly #process = new Subprocess('SeaweedFS');
  readonly #directory = mkdtempSync(join(tmpdir(), 'coterie-s3-'));
  readonly #client = new AwsClient({ ...CREDENTIALS, service: 's3', region: 'us-east-1', retries: 0 });
  readonly #ports: readonly number[];

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.endpoint = `http://127.0.0.1:${ports[0]}`;
    const credentials = [{ accessKey: CREDENTIALS.accessKeyId, secretKey: CREDENTIALS.secretAccessKey }];
    const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
    writeFileSync(join(this.#directory, 's3.json'), JSON.stringify({ identities }));
  }

  static async start(): Promise<S3Server> {
    const server = new S3Server(await freePorts(PORT_FLAGS.length));
    try {
      await server.restart();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The variables with which a process finds this server. They override any of the machine's. */
  get env(): Record<string, string> {
    return {
      AWS_ENDPOINT_URL_S3: this.endpoint,
      AWS_REGION: 'us-east-1',
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
      AWS_SESSION_TOKEN: '',
    };
  }

  /** The option `backup` of `open()`, for a prefix of the bucket. */
  optionsFor(prefix: string): { to: string; endpoint: string; accessKeyId: string; secretAccessKey: string } {
    return { to: `s3://${BUCKET}/${prefix}`, endpoint: this.endpoint, ...CREDENTIALS };
  }

  /** Signs a request with this server's keys, and sends it. Use it as the backing bucket of a `BucketGateway`. */
  readonly forward = async ({ method, target, isConditional, body }: BucketRequest): Promise<BucketResponse> => {
    const response = await this.#client.fetch(this.endpoint + target, {
      method,
      headers: isConditional ? { 'if-none-match': '*' } : {},
      body: method === 'PUT' ? new Uint8Array(body) : null,
    });
    return { status: response.status, body: await response.bytes() };
  };

  /** Ends the server like a crash. Its data and ports stay reserved. */
  kill(): Promise<void> {
    return this.#process.kill();
  }

  /** Starts the server, after killing it if it runs. Resolves once it accepts conditional writes, after about 15 s. */
  async restart(): Promise<void> {
    await this.kill();
    const directory = this.#directory;
    const words = [
      `-logdir=${directory}`,
      'server',
      ...FLAGS,
      ...PORT_FLAGS.map((flag, index) => `${flag}=${this.#ports[index]}`),
      `-dir=${directory}`,
      `-s3.config=${join(directory, 's3.json')}`,
      `-s3.localSocket=${join(directory, 's3.sock')}`,
      `-filer.localSocket=${join(directory, 'filer.sock')}`,
    ];
    // Without the machine's variables, it finds neither a user's configuration nor AWS credentials.
    this.#process.spawn(tool('weed'), words, { cwd: directory, env: { HOME: directory, TMPDIR: directory } });
    await this.#process.during(this.#untilWritable());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await rm(this.#directory, { recursive: true, force: true });
    // SeaweedFS also opens a socket for each gRPC port, and has no flag to change their location.
    for (const [index, part] of PARTS.entries())
      await rm(`/tmp/seaweedfs-${part}-grpc-${this.#ports[2 * index + 1]}.sock`, { force: true });
  }

  async #untilWritable(): Promise<void> {
    const put = async (path: string, body: string | null, headers = {}): Promise<number | null> => {
      const response = await this.#client
        .fetch(`${this.endpoint}/${path}`, { method: 'PUT', body, headers })
        .catch(() => null);
      await response?.body?.cancel();
      return response?.status ?? null;
    };
    await until(
      async () => {
        if (!this.#process.isRunning) return false;
        if (![200, 409].includes((await put(BUCKET, null)) ?? 0)) return undefined;
        if ((await put(`${BUCKET}/ready`, 'ready')) !== 200) return undefined;
        // A new server stalls conditional writes for about 13 s longer, which is nearly a backup's timeout.
        return (await put(`${BUCKET}/ready-${randomUUID()}`, 'ready', { 'if-none-match': '*' })) === 200 || undefined;
      },
      () => 'SeaweedFS accepts no object',
    );
  }
}
