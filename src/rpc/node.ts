import { type Address, type AnyProcess, address, type Message, nodeOf } from '../kernel/index.ts';
import type { requestReply as protocol } from '../protocols/index.ts';
import { type Endpoint, Host, openUdpLink } from '../runtimes/host/index.ts';
import { AddressValidation } from './address-validation.ts';
import { cut, MESSAGE_BYTES_MAX, Reassembler, sealBy } from './datagrams.ts';
import { encodeMessage, messageIn } from './message-codec.ts';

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

/** Runs the process of a client or a server of request-reply, and a UDP socket for its messages. */
export interface RpcNode {
  readonly endpoint: Endpoint;
  readonly counters: NetworkCounters;
  /** Returns the process, which may be read but not changed. */
  inspect(): AnyProcess | undefined;
  deliver(message: Message): void;
  close(): Promise<void>;
}

export interface NodeOptions {
  readonly name: string;
  readonly process: (life: number) => AnyProcess;
  readonly listen: Endpoint;
  readonly key: Uint8Array | undefined;
  readonly directory: string | null;
  readonly onOutput: (output: unknown) => void;
  readonly onFatal: (error: Error) => void;
}

/** A segment is small, as this log holds little. */
const SEGMENT_BYTES = 64 * 1024;

/** @throws OptionError, DatagramLinkError, DirectoryError, DirectoryHeldError */
export async function openNode(options: NodeOptions): Promise<RpcNode> {
  const { name, process, listen, key, directory, onOutput, onFatal } = options;
  const seal = sealBy(key);
  const reassembler = new Reassembler(seal);
  const traffic = { sent: 0, received: 0 };
  const validation = new AddressValidation(transmit);
  let host: Host | null = null;
  const deliver = (message: Message, from?: Address): void => host?.deliver(name, message, from);
  const link = await openUdpLink(listen, (datagram, from) => {
    traffic.received += 1;
    const values = reassembler.take(datagram, from, performance.now());
    if (values === null || validation.take(values, from)) return;
    const message = messageIn(values);
    if (message === null) reassembler.drop('malformed');
    else deliver(message, address(`udp:${from}`));
  });

  function send(to: Address, message: protocol.RequestReplyMessage): void {
    const bytes = encodeMessage(message);
    if (bytes.length > MESSAGE_BYTES_MAX && message.type === 'reply') {
      const why = `the reply has ${bytes.length} bytes, and at most ${MESSAGE_BYTES_MAX} are sent: ask for less`;
      return send(to, { ...message, result: { type: 'failed', message: why } });
    }
    const at = nodeOf(to).slice('udp:'.length);
    if (message.type === 'reply') validation.reply(at, bytes);
    else transmit(at, bytes);
  }

  function transmit(at: string, bytes: Uint8Array): void {
    for (const datagram of cut(bytes, seal)) {
      traffic.sent += 1;
      link.send(at, datagram);
    }
  }

  try {
    host = await Host.open({
      node: name,
      cluster: 'request-reply',
      directory,
      segmentBytes: SEGMENT_BYTES,
      definition: ({ life }) => new Map([[name, process(life)]]),
      listen: null,
      peers: new Map(),
      onOutput: (_process, output) => onOutput(output),
      onDeparture: (to, message) => send(to, message as protocol.RequestReplyMessage),
      onFatal,
    });
  } catch (error) {
    await link.close();
    throw error;
  }
  const running = host;
  return {
    endpoint: link.endpoint,
    get counters() {
      return { ...traffic, ...reassembler.counters };
    },
    inspect: () => running.inspect(name),
    deliver,
    close: async () => {
      await link.close();
      await running.close();
    },
  };
}
