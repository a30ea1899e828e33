import { HEAD_BYTES_MAX } from '../../rpc/client.ts';
import { type DatagramLimits, PART_OVERHEAD_BYTES, UDP_LIMITS } from '../../rpc/datagrams.ts';
import { OptionError } from '../../rpc/options.ts';
import { type Transport, udp } from '../../rpc/transport.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { openTcpLink } from '../host/tcp-link.ts';

/** @deprecated Use UDP, the default. For larger values use the store's client, `connect()`. */
export type TransportKind = 'udp' | 'tcp';

/** @deprecated Leave `limits` out. If it is given, the client and the server need the same values. */
export interface FragmentLimits {
  /** Maximum size of a datagram, including its header and tag. */
  readonly datagramBytesMax: number;
  readonly messageBytesMax: number;
  /** Memory for the fragments of incomplete messages. Beyond it, the oldest message is dropped. */
  readonly incompleteBytesMax: number;
  /** An incomplete message is dropped after this time. */
  readonly incompleteMsMax: number;
}

const MIB = 1024 * 1024;

const DEFAULTS: Readonly<Record<TransportKind, FragmentLimits>> = {
  udp: {
    datagramBytesMax: UDP_LIMITS.partBytesMax + PART_OVERHEAD_BYTES,
    messageBytesMax: UDP_LIMITS.messageBytesMax,
    incompleteBytesMax: UDP_LIMITS.incompletePartsMax * UDP_LIMITS.partBytesMax,
    incompleteMsMax: UDP_LIMITS.incompleteMsMax,
  },
  tcp: { datagramBytesMax: 4 * MIB, messageBytesMax: 4 * MIB - 64, incompleteBytesMax: 0, incompleteMsMax: 0 },
};

/**
 * Upper bound of `datagramBytesMax`: for UDP, the largest payload over IPv4; for TCP, the largest value of a frame's
 * length prefix.
 */
const DATAGRAM_BYTES_MAX: Readonly<Record<TransportKind, number>> = { udp: 65_507, tcp: 2 ** 32 - 1 };

/** @throws OptionError */
export function udpTransport(listen: Endpoint, given: Partial<FragmentLimits> | undefined): Transport {
  return { ...udp(listen), limits: limitsOf('udp', given) };
}

/**
 * @param listen  the address to listen on, or null for a client, which does not listen
 * @throws OptionError
 */
export function tcpTransport(listen: Endpoint | null, given: Partial<FragmentLimits> | undefined): Transport {
  const limits = limitsOf('tcp', given);
  const datagramBytesMax = limits.partBytesMax + PART_OVERHEAD_BYTES;
  return {
    name: 'tcp',
    limits,
    needsValidation: false,
    open: (onDatagram, onBrokenFrame) => openTcpLink({ listen, onDatagram, onBrokenFrame, datagramBytesMax }),
  };
}

function limitsOf(kind: TransportKind, given: Partial<FragmentLimits> = {}): DatagramLimits {
  const limits = { ...DEFAULTS[kind], ...given };
  const check = (name: keyof FragmentLimits, min: number, max = Number.MAX_SAFE_INTEGER): void => {
    const value = limits[name];
    if (Number.isSafeInteger(value) && value >= min && value <= max) return;
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
    throw new OptionError('badLimits', `over ${kind}, limits.${name} must be a whole number ${range}: got ${value}`);
  };
  const { datagramBytesMax, messageBytesMax, incompleteBytesMax, incompleteMsMax } = limits;
  check('datagramBytesMax', PART_OVERHEAD_BYTES + 1, DATAGRAM_BYTES_MAX[kind]);
  check('messageBytesMax', HEAD_BYTES_MAX);
  const partBytesMax = datagramBytesMax - PART_OVERHEAD_BYTES;
  const parts = Math.ceil(messageBytesMax / partBytesMax);
  // To reassemble the largest message, the buffer must hold all its fragments except the last to arrive.
  check('incompleteBytesMax', (parts - 1) * partBytesMax);
  check('incompleteMsMax', parts > 1 ? 1 : 0);
  const incompletePartsMax = Math.max(parts, Math.floor(incompleteBytesMax / partBytesMax));
  return { partBytesMax, messageBytesMax, incompletePartsMax, incompleteMsMax };
}
