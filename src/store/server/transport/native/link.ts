/** The contract between a transport of the native protocol and the native service. It knows nothing about sockets. */
import type { ToClient, ToMember } from '../../../api/calls/native-messages.ts';
import type { Origin } from '../call.ts';

/** The transport's side of one client connection. */
export interface NativeLink {
  /**
   * Sends a message. It may be dropped if the client is not reading; the client then retries its request. A `toWorker`
   * message is lost only with the connection.
   */
  send(message: ToClient): void;
  /**
   * Stops counting this client's unanswered reads against the limit on pending reads. Call it when those reads may
   * never be answered.
   */
  releaseReads(): void;
  /** Sends what is buffered, then disconnects. */
  close(): void;
}

/** The service's side of one client connection. */
export interface NativeHandler {
  /** Backpressure: while this returns true, the transport delivers no messages. */
  readonly isMemberBusy: () => boolean;
  /**
   * Whether the store is sharded. A client's replies then come from many leaders, each in a separate socket read. The
   * transport batches the replies of one event-loop turn, so that the client's next requests also arrive together, and
   * share the router's batches.
   */
  readonly isSharded: () => boolean;
  /** If this throws, the transport closes the connection. */
  readonly onMessage: (message: ToMember) => void;
  readonly onClosed: () => void;
}

export interface NativeAcceptor {
  /**
   * Offers a new client to the service, which calls `open` to accept it.
   * @returns false if the member cannot serve native clients yet
   */
  accept(origin: Origin, open: (handler: NativeHandler) => NativeLink): boolean;
}
