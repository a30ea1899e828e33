import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { limitConnections } from '../../../runtimes/host/net/admission.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { ListenError } from '../../../runtimes/host/net/listen-error.ts';
import { type ServerTls, TlsAcceptor } from '../../../runtimes/host/tls/tls.ts';

/** Serves connections that were accepted elsewhere: by `listen`, or on the port that members use among themselves. */
export interface ConnectionServer {
  /** Takes over a connection whose TLS handshake, if any, is complete. */
  readonly accept: (socket: Socket) => void;
  /** Refuses new connections and calls, waits a bounded time for calls in flight, then disconnects all clients. */
  close(): Promise<void>;
}

export interface TcpListener {
  /** The `host:port` that it listens on. */
  readonly address: string;
  readonly port: number;
  /** Stops listening, and closes the `ConnectionServer`. */
  close(): Promise<void>;
}

/**
 * Listens on a TCP port and passes each connection to `server`. Port 0 picks a free port.
 * @throws ListenError
 */
export async function listen(
  server: ConnectionServer,
  { host, port }: Endpoint,
  tls?: ServerTls,
  { keepProcess = true }: { readonly keepProcess?: boolean } = {},
): Promise<TcpListener> {
  const tlsAcceptor = tls && new TlsAcceptor(tls, 'clients', server.accept);
  const listener = createServer({ noDelay: true }, (socket) =>
    tlsAcceptor ? tlsAcceptor.accept(socket) : server.accept(socket),
  );
  if (!keepProcess) listener.unref().on('connection', (socket) => socket.unref());
  limitConnections(listener, 'clients');
  try {
    await once(listener.listen({ host, port, exclusive: true }), 'listening');
  } catch (error) {
    throw new ListenError(`on ${formatEndpoint({ host, port })}`, error);
  }
  listener.on('error', () => undefined); // a failed accept, as without a free descriptor, leaves the socket listening
  const { port: boundPort } = listener.address() as AddressInfo;
  return {
    address: formatEndpoint({ host, port: boundPort }),
    port: boundPort,
    close: () => {
      listener.close();
      tlsAcceptor?.close();
      return server.close();
    },
  };
}
