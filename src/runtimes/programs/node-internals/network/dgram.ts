/** Puts a simulated handle under each `dgram.Socket` that a program creates. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { concatBytes } from '../../../../kernel/data/concat-bytes.ts';
import { bytesOf } from '../../bytes-of.ts';
import {
  canonical,
  describeEndpoint,
  destination,
  type Endpoint,
  isBroadcast,
  isMulticast,
} from '../../network/addresses.ts';
import type { Datagram } from '../../network/packet.ts';
import type { DatagramReceiver } from '../../network/stack.ts';
import { currentProgram, type Program } from '../../program.ts';
import type { Replacements } from '../../replacements.ts';
import { nodeBinding, symbolOf } from '../binding.ts';
import { errno } from './errno.ts';
import { Handle } from './handle.ts';

const DATAGRAM_BYTES_MAX = 65_507;
/** Linux's `rmem_default` and `wmem_default`. */
const DEFAULT_BUFFER_BYTES = 212_992;
const TTL_MAX = 255;
/** libuv's `UV_UDP_REUSEADDR`. */
const REUSE_ADDRESS = 4;

const { constants } = nodeBinding<{ constants: { UV_UDP_IPV6ONLY: number; UV_UDP_REUSEPORT?: number } }>('udp_wrap');

interface NativeHandle {
  readonly lookup: unknown;
  close(): void;
}

/** A UDP socket, in place of Node's `UDP`. */
class DatagramHandle extends Handle {
  /** Callback for received datagrams, assigned by Node. */
  onmessage: (length: number, handle: this, bytes: Buffer, from: object) => void = () => undefined;
  readonly #isIpv6: boolean;
  #receiver: DatagramReceiver | null = null;
  /** The only peer of a connected socket. */
  #remote: Endpoint | null = null;
  #isReceiving = false;
  #mayBroadcast = false;
  #hearsOwnMulticast = true;
  readonly #groups = new Set<string>();
  readonly #bufferBytes = { receive: DEFAULT_BUFFER_BYTES, send: DEFAULT_BUFFER_BYTES };

  constructor(program: Program, isIpv6: boolean) {
    super(program);
    this.#isIpv6 = isIpv6;
  }

  bind(host: string, port: number | string, flags: number): number {
    if (this.isClosed) return 0;
    if (host.includes(':') !== this.#isIpv6) return errno('EINVAL');
    const address = canonical(host);
    if (!this.stack.isLocal(address) && !isMulticast(address) && !isBroadcast(address)) return errno('EADDRNOTAVAIL');
    const receiver: DatagramReceiver = {
      address,
      port: Number(port) || this.stack.ephemeralPort(),
      isIpv6Only: (flags & constants.UV_UDP_IPV6ONLY) !== 0,
      isShared: (flags & (REUSE_ADDRESS | (constants.UV_UDP_REUSEPORT ?? 0))) !== 0,
      onDatagram: (from, datagram) => this.program.enqueue(() => this.#deliver(from, datagram)),
    };
    if (!this.stack.receivers.add(receiver)) return errno('EADDRINUSE');
    this.#receiver = receiver;
    return 0;
  }

  connect(address: string, port: number): number {
    this.#remote = { address: destination(address), port };
    return 0;
  }

  disconnect(): number {
    this.#remote = null;
    return 0;
  }

  /**
   * Sends a datagram. For a connected socket, Node passes no port and address. Returns the length plus one, which Node
   * treats as a completed send.
   */
  send(_request: object, parts: readonly Uint8Array[], _count: number, port: unknown, address?: string): number {
    const bytes = concatBytes(parts.map(bytesOf));
    if (this.isClosed) return bytes.length + 1;
    const to = typeof address === 'string' ? { address: destination(address), port: Number(port) } : this.#remote;
    if (to === null || this.#receiver === null) return errno('EDESTADDRREQ');
    if (typeof address === 'string' && address.includes(':') !== this.#isIpv6) return errno('EINVAL');
    if (bytes.length > DATAGRAM_BYTES_MAX) return errno('EMSGSIZE');
    if (isBroadcast(to.address) && !this.#mayBroadcast) return errno('EACCES');
    this.stack.send({ type: 'datagram', fromPort: this.#receiver.port, toPort: to.port, toAddress: to.address, bytes });
    return bytes.length + 1;
  }

  recvStart(): number {
    this.#isReceiving = true;
    this.updateKeepAlive();
    return 0;
  }

  recvStop(): number {
    this.#isReceiving = false;
    this.updateKeepAlive();
    return 0;
  }

  getsockname(result: object): number {
    if (this.#receiver === null) return errno('EBADF');
    Object.assign(result, describeEndpoint(this.#receiver, this.#isIpv6));
    return 0;
  }

  getpeername(result: object): number {
    if (this.#remote === null) return errno('ENOTCONN');
    Object.assign(result, describeEndpoint(this.#remote, this.#isIpv6));
    return 0;
  }

  /** Sets a buffer's size, or only reads it if `bytes` is 0. As on Linux, the given size is doubled. */
  bufferSize(bytes: number, isReceiveBuffer: boolean): number {
    const buffer = isReceiveBuffer ? 'receive' : 'send';
    if (bytes > 0) this.#bufferBytes[buffer] = 2 * bytes;
    return this.#bufferBytes[buffer];
  }

  getSendQueueSize(): number {
    return 0;
  }

  getSendQueueCount(): number {
    return 0;
  }

  setBroadcast(flag: number): number {
    this.#mayBroadcast = flag !== 0;
    return this.#receiver === null ? errno('EBADF') : 0;
  }

  setTTL(ttl: number): number {
    return ttl < 1 ? errno('EINVAL') : this.setMulticastTTL(ttl);
  }

  setMulticastTTL(ttl: number): number {
    return ttl < -1 || ttl > TTL_MAX ? errno('EINVAL') : 0;
  }

  setMulticastLoopback(flag: number): number {
    this.#hearsOwnMulticast = flag !== 0;
    return 0;
  }

  setMulticastInterface(): number {
    return 0;
  }

  addMembership(group: string): number {
    if (this.#isIpv6) this.program.refuse('IPv6 multicast', 'use a udp4 socket');
    if (!isMulticast(group)) return errno('EINVAL');
    if (this.#groups.has(group)) return errno('EADDRINUSE');
    this.#groups.add(group);
    return 0;
  }

  dropMembership(group: string): number {
    return this.#groups.delete(group) ? 0 : errno('EADDRNOTAVAIL');
  }

  addSourceSpecificMembership(): number {
    return this.program.refuse('dgram.Socket.addSourceSpecificMembership', 'use addMembership');
  }

  dropSourceSpecificMembership(): number {
    return errno('EADDRNOTAVAIL');
  }

  open(): number {
    return this.program.refuse('dgram.Socket.bind to a file descriptor', 'bind to a port');
  }

  protected onClose(): void {
    if (this.#receiver !== null) this.stack.receivers.delete(this.#receiver);
  }

  protected keepsProgramAlive(): boolean {
    return this.#isReceiving && this.hasRef();
  }

  #deliver(from: Endpoint, { toAddress, bytes }: Datagram): void {
    if (this.isClosed || !this.#isReceiving) return;
    if (this.#remote !== null && (from.address !== this.#remote.address || from.port !== this.#remote.port)) return;
    if (isMulticast(toAddress)) {
      if (!this.#groups.has(toAddress) || (!this.#hearsOwnMulticast && from.address === this.stack.address)) return;
    }
    const source = describeEndpoint(from, this.#isIpv6);
    this.context.runInAsyncScope(this.onmessage, this, bytes.length, this, Buffer.from(bytes), source);
  }
}

/** Swaps the native handle of a new socket, which has no file descriptor yet. */
function onSocket(message: unknown): void {
  const program = currentProgram();
  if (program === undefined) return;
  const { socket } = message as { socket: { readonly type: string } };
  const state: { handle: NativeHandle | null } = Reflect.get(socket, symbolOf(socket, 'state symbol'));
  const native = state.handle;
  if (native === null) return;
  const handle = new DatagramHandle(program, socket.type === 'udp6');
  state.handle = Object.assign(handle, { lookup: native.lookup, [symbolOf(native, 'owner_symbol')]: socket });
  native.close();
}

export function replaceDatagrams(replacements: Replacements): void {
  subscribe('udp.socket', onSocket);
  replacements.onRestore(() => unsubscribe('udp.socket', onSocket));
}
