import { type Address, address } from '../kernel/index.ts';
import type * as protocol from '../protocols/request-reply/index.ts';
import type { Endpoint } from '../runtimes/host/index.ts';
import { AddressValidation } from './address-validation.ts';
import { cut, Reassembler, type Seal } from './datagrams.ts';
import { encodeMessage, messageIn } from './message-codec.ts';
import type { Transport } from './transport.ts';

/** Counts the datagrams that came and went over the network, and those that were dropped, by the reason. */
export interface NetworkCounters {
  readonly sent: number;
  readonly received: number;
  /** These were altered on the way, or sealed with another key. */
  readonly corrupted: number;
  /** These were intact, and no message. */
  readonly malformed: number;
  /** Counts the messages of which fragments were lost. */
  readonly incomplete: number;
}

/** Carries request-reply messages over one transport: encodes, fragments and seals them. */
export interface Channel {
  readonly endpoint: Endpoint;
  readonly counters: NetworkCounters;
  /** @param to  an endpoint as `formatEndpoint` writes it */
  send(to: string, message: protocol.RequestReplyMessage): void;
  close(): Promise<void>;
}

/** @throws ListenError */
export async function openChannel(
  transport: Transport,
  seal: Seal,
  onMessage: (message: protocol.RequestReplyMessage, from: Address) => void,
): Promise<Channel> {
  const { name, limits, needsValidation } = transport;
  const reassembler = new Reassembler(seal, limits);
  const traffic = { sent: 0, received: 0 };
  const validation = new AddressValidation(transmit);
  const link = await transport.open(receive, (why) => {
    traffic.received += 1;
    reassembler.drop(why);
  });

  function receive(datagram: Buffer, from: string): void {
    traffic.received += 1;
    const values = reassembler.take(datagram, from, performance.now());
    if (values === null || validation.take(values, from)) return;
    const message = messageIn(values);
    if (message === null) reassembler.drop('malformed');
    else onMessage(message, address(`${name}:${from}`));
  }

  function send(to: string, message: protocol.RequestReplyMessage): void {
    const bytes = encodeMessage(message);
    if (bytes.length > limits.messageBytesMax && message.type === 'reply') {
      const why = `the reply has ${bytes.length} bytes, and at most ${limits.messageBytesMax} are sent: ask for less`;
      return send(to, { ...message, result: { type: 'failed', message: why } });
    }
    if (message.type === 'reply' && needsValidation) validation.reply(to, bytes);
    else transmit(to, bytes);
  }

  function transmit(to: string, bytes: Uint8Array): void {
    for (const datagram of cut(bytes, seal, limits)) {
      traffic.sent += 1;
      link.send(to, datagram);
    }
  }

  return {
    endpoint: link.endpoint,
    get counters() {
      return { ...traffic, ...reassembler.counters };
    },
    send,
    close: () => link.close(),
  };
}
