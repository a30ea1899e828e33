import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { close, listen } from '../ports.ts';

export interface BucketRequest {
  readonly method: string;
  /** The path and the query. */
  readonly target: string;
  readonly isConditional: boolean;
  readonly body: Buffer;
}

export interface BucketResponse {
  readonly status: number;
  readonly body?: Uint8Array | string;
}

type Bucket = (request: BucketRequest) => BucketResponse | Promise<BucketResponse>;

const errorResponse = (status: number, code: string): BucketResponse => ({
  status,
  body: `<Error><Code>${code}</Code></Error>`,
});

/**
 * Returns this process's environment with changes that keep the AWS SDK away from any real account and from the
 * metadata service.
 */
export function withoutAws(home: string): NodeJS.ProcessEnv {
  const others = Object.entries(process.env).filter(([name]) => !/^AWS_|_PROXY$/i.test(name));
  return { ...Object.fromEntries(others), HOME: home, USERPROFILE: home, AWS_EC2_METADATA_DISABLED: 'true' };
}

/** Just enough of S3 for a backup. */
export function memoryBucket(): Bucket {
  const objects = new Map<string, Buffer>();
  return ({ method, target, isConditional, body }) => {
    const { pathname, searchParams } = new URL(target, 'http://bucket');
    const key = pathname.split('/').slice(2).join('/');
    const prefix = searchParams.get('prefix');
    if (prefix !== null) {
      const names = [...objects.keys()].filter((each) => each.startsWith(prefix));
      const keys = new Set(names.map((name) => prefix + name.slice(prefix.length).replace(/\/.*/, '/')));
      const listed = [...keys].map((each) => `<Key>${each}</Key>`).join('');
      return { status: 200, body: `<ListBucketResult>${listed}</ListBucketResult>` };
    }
    const object = objects.get(key);
    if (method === 'GET') return object === undefined ? errorResponse(404, 'NoSuchKey') : { status: 200, body: object };
    if (method === 'DELETE') objects.delete(key);
    else if (isConditional && object !== undefined) return errorResponse(412, 'PreconditionFailed');
    else objects.set(key, body);
    return { status: 200 };
  };
}

/**
 * A server on loopback in front of a bucket. It issues temporary credentials as ECS does, and refuses those that have
 * expired. It accepts any other key, checks no signature, and closes each connection. It also serves as an HTTP proxy.
 */
export class BucketGateway implements AsyncDisposable {
  /** Lifetime of the credentials issued from now on. */
  lifetimeMs = 3_000;
  /** Number of credentials issued so far. */
  issued = 0;
  /** Responds in place of the bucket, unless it returns undefined. */
  intercept: (request: BucketRequest) => BucketResponse | Promise<BucketResponse> | undefined = () => undefined;
  readonly endpoint: string;
  readonly #server: Server;
  readonly #bucket: Bucket;
  /** Expiry times of the credentials, by session token. */
  readonly #expiresAtMs = new Map<unknown, number>();

  private constructor(server: Server, port: number, bucket: Bucket) {
    this.#server = server;
    this.#bucket = bucket;
    this.endpoint = `http://127.0.0.1:${port}`;
    server.on('request', (request, response) => {
      this.#respond(request).then(
        ({ status, body }) => response.writeHead(status, { connection: 'close' }).end(body),
        () => response.destroy(),
      );
    });
  }

  static async start(bucket: Bucket = memoryBucket()): Promise<BucketGateway> {
    const server = createServer();
    return new BucketGateway(server, await listen(server, 0), bucket);
  }

  /** The variables with which a process finds the bucket, and AWS's SDK finds the credentials. */
  get env(): Record<string, string> {
    return { AWS_ENDPOINT_URL_S3: this.endpoint, AWS_CONTAINER_CREDENTIALS_FULL_URI: `${this.endpoint}/credentials` };
  }

  issue(): { accessKeyId: string; secretAccessKey: string; sessionToken: string; expiration: Date } {
    const [sessionToken, expiration] = [randomUUID(), new Date(Date.now() + this.lifetimeMs)];
    this.#expiresAtMs.set(sessionToken, expiration.getTime());
    this.issued += 1;
    return { accessKeyId: 'temporary', secretAccessKey: 'temporary-secret', sessionToken, expiration };
  }

  /** Expires all credentials issued so far. */
  revoke(): void {
    this.#expiresAtMs.clear();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = close(this.#server);
    this.#server.closeAllConnections();
    await closed;
  }

  async #respond(incoming: IncomingMessage): Promise<BucketResponse> {
    const { method = '', url = '', headers } = incoming;
    const { pathname, search } = new URL(url, this.endpoint);
    const isConditional = headers['if-none-match'] === '*';
    const token = headers['x-amz-security-token'];
    const isExpired = token !== undefined && Date.now() >= (this.#expiresAtMs.get(token) ?? 0);
    const request = { method, target: pathname + search, isConditional, body: await buffer(incoming) };
    if (isExpired) return errorResponse(400, 'ExpiredToken');
    return this.intercept(request) ?? (pathname === '/credentials' ? this.#issueAsEcs() : this.#bucket(request));
  }

  #issueAsEcs(): BucketResponse {
    const { accessKeyId, secretAccessKey, sessionToken, expiration } = this.issue();
    const fields = { AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, Token: sessionToken };
    return { status: 200, body: JSON.stringify({ ...fields, Expiration: expiration }) };
  }
}
