import { type ChannelCredentials, Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import type { Method } from '../../../api/codec.ts';

/** A plain gRPC client for tests, without retries or failover. */
export class TestClient implements Disposable {
  readonly grpc: Client;

  constructor(
    address: string,
    options: Readonly<Record<string, number | string>> = {},
    tls: ChannelCredentials = credentials.createInsecure(),
  ) {
    this.grpc = new Client(address, tls, { 'grpc.max_send_message_length': -1, ...options });
  }

  async call<Q, S>({ path, request: codec, response }: Method<Q, S>, request: Q, options?: CallOptions): Promise<S> {
    return response.decode(await this.callRaw(path, codec.encode(request), options));
  }

  /** Sends arbitrary bytes as the request message. */
  callRaw(path: string, bytes: Uint8Array, { timeoutMs, signal, token }: CallOptions = {}): Promise<Buffer> {
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
    const answered = (error: ServiceError | null, response?: Buffer): void => {
      if (response !== undefined) resolve(response);
      else reject(error);
    };
    const deadline = timeoutMs === undefined ? {} : { deadline: Date.now() + timeoutMs };
    const metadata = new Metadata();
    if (token) metadata.set('token', token);
    const call = this.grpc.makeUnaryRequest(
      path,
      Buffer.from,
      Buffer.from,
      Buffer.from(bytes),
      metadata,
      deadline,
      answered,
    );
    signal?.addEventListener('abort', () => call.cancel());
    return promise;
  }

  [Symbol.dispose](): void {
    this.grpc.close();
  }
}

interface CallOptions {
  readonly timeoutMs?: number;
  readonly token?: string;
  readonly signal?: AbortSignal;
}
