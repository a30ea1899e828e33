/** Deprecated exports of `coterie/host`, kept from version 0.1. See docs/reference/deprecated.md. */
export { type DatagramLink, type DatagramLinkOptions, openUdpLink } from './datagram-link.ts';
export { openTcpLink, type TcpLinkOptions } from './tcp-link.ts';
