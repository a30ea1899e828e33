import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { decode, encode } from '../../../../exports/kernel.ts';
import { PREFACE } from '../../../../runtimes/host/net/channel.ts';
import { FrameReader, frameOf } from '../../../../runtimes/host/net/frame.ts';
import type { ToClient, ToMember } from '../../../api/calls/native-messages.ts';
import { RawCaller } from '../grpc/http2/raw-caller.fixture.ts';

/** A test client that sends arbitrary messages of the native protocol. */
export class RawClient extends RawCaller {
  constructor(take: (socket: Socket) => void) {
    super();
    take(Object.assign(this.socket, { setNoDelay: () => this.socket }) as Socket);
    this.socket.push(PREFACE);
  }

  /** Sends the messages in one frame, ignoring backpressure. */
  sendMessages(...messages: readonly ToMember[]): Promise<void> {
    this.socket.push(frameOf(encode(messages)));
    return setImmediate();
  }

  /** Opens a session and resolves with its id. */
  async open(): Promise<number> {
    await this.sendMessages(['open', 'nonce']);
    return (await this.first('other'))[1].session;
  }

  async first<Type extends ToClient[0]>(type: Type): Promise<Extract<ToClient, { 0: Type }>> {
    for (; ; await setImmediate()) {
      const found = this.messages.find((one): one is Extract<ToClient, { 0: Type }> => one[0] === type);
      if (found !== undefined) return found;
      assert(!this.socket.destroyed, 'the connection was closed');
    }
  }

  get messages(): ToClient[] {
    return this.batches.flat();
  }

  /** The messages of each frame. */
  get batches(): ToClient[][] {
    const payloads = new FrameReader().read(this.received.subarray(PREFACE.length), () => Number.POSITIVE_INFINITY);
    return [...payloads].map((payload) => decode(payload) as ToClient[]);
  }
}
