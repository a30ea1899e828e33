/**
 * Node's own HTTP/2 runs over a simulated socket, which it wraps as it wraps any stream. This file shows the socket's
 * state through that wrapper, and replaces what HTTP/2 takes from the real clock.
 */
import { randomBytes } from 'node:crypto';
import http2, { type Http2Session } from 'node:http2';
import net from 'node:net';
import { Writable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { outsidePrograms } from '../../program.ts';
import type { Replacements } from '../../replacements.ts';
import { errno } from './errno.ts';
import { withDate } from './http.ts';
import { USE_OWN_SOCKET } from './refusals.ts';
import { StreamHandle } from './stream-handle.ts';

const realSetImmediate = setImmediate;
const PING_BYTES = 8;
const SOCKET_STATE = [
  ...['ref', 'unref', 'address', 'setKeepAlive', '_getpeername', '_getsockname', '_host', 'server', 'servername'],
  ...['encrypted', 'alpnProtocol', 'authorized', 'getCipher', 'getProtocol', 'getCertificate', 'getPeerCertificate'],
];

/** Node does not export the class of an HTTP/2 client, so it is taken from a session whose socket never connects. */
const CLIENT: object = Object.getPrototypeOf(
  http2.connect('http://localhost', {
    createConnection: () =>
      Object.assign(new net.Socket(), { _handle: { isStreamBase: true, setNoDelay() {} }, connecting: true }),
  }),
);
const Session: new () => Http2Session = Object.getPrototypeOf(CLIENT).constructor;
const simulatedSessions = new WeakSet<object>();

export function replaceHttp2(replacements: Replacements): void {
  let isDateReplaced = false;
  const onStream = (stream: object): void => {
    if (!isDateReplaced) replaceDateHeader(replacements, Object.getPrototypeOf(stream));
    isDateReplaced = true;
  };
  // Hook `setNoDelay`, because it is the first call that a new HTTP/2 session makes on its socket wrapper.
  replacements.method(net.Socket.prototype, 'setNoDelay', ({ program, self, real }) => {
    const socket = Reflect.get(self, 'stream');
    if (socket === undefined) return real();
    // The session has stored itself in the socket, under a key that differs between versions.
    const session = Reflect.ownKeys(socket)
      .map((key) => socket[key])
      .find((value) => value instanceof Session);
    if (session === undefined || simulatedSessions.has(session)) return real();
    simulatedSessions.add(session);
    program.loop.hasNativeImmediates = true;
    const handle: unknown = Reflect.get(self, '_handle');
    // Release the session later, because the program may end inside one of its callbacks.
    const forget = program.onEnd(() => outsidePrograms(() => realSetImmediate(release, session, self, handle)));
    self.once('close', forget);
    if (session.type === http2.constants.NGHTTP2_SESSION_SERVER) session.once('stream', onStream);
    if (socket._handle instanceof StreamHandle) showSocket(self, socket);
    return real();
  });
  // Refuse requests on a real session here, because it writes to its socket from native code.
  replacements.method(CLIENT, 'request', ({ program, self, real }) =>
    simulatedSessions.has(self) ? real() : program.refuse('request on a real HTTP/2 session', USE_OWN_SOCKET),
  );
  replacements.method(Session.prototype, 'ping', ({ program, args, real }) => {
    const callback = args.at(-1);
    if (typeof callback !== 'function') return real();
    const startMs = performance.now();
    const onAnswer = (error: unknown, _ms: number, payload: unknown) =>
      program.isAlive && callback(error, performance.now() - startMs, payload);
    return real([args.at(-2) ?? randomBytes(PING_BYTES), onAnswer]);
  });
}

/**
 * Destroys a session's native streams and writes. They are never garbage collected, and would retain all of an ended
 * program's memory.
 */
function release(session: object, wrapper: object, handle: unknown): void {
  const hidden = (owner: object, name: string) =>
    Reflect.get(owner, Object.getOwnPropertySymbols(owner).find(({ description }) => description === name) ?? name);
  for (const stream of hidden(session, 'state').streams.values()) {
    // Disable the stream first. Its cancelled writes must not call the ended program, or reset the destroyed handle,
    // which would abort the process.
    Object.assign(stream, { _writableState: Reflect.get(new Writable(), '_writableState'), destroy() {}, emit() {} });
    hidden(stream, 'kHandle')?.destroy();
  }
  hidden(session, 'kHandle')?.destroy(0, true);
  for (const finish of ['finishWrite', 'finishShutdown'])
    Reflect.get(wrapper, finish).call(wrapper, handle, errno('ECANCELED'));
}

function showSocket(wrapper: net.Socket, socket: net.Socket): void {
  for (const key of SOCKET_STATE) {
    Object.defineProperty(wrapper, key, {
      get() {
        const value: unknown = Reflect.get(socket, key);
        return typeof value === 'function' ? value.bind(socket) : value;
      },
      set: (value: unknown) => Reflect.set(socket, key, value),
    });
  }
  if (!socket.connecting && !Reflect.get(socket, 'secureConnecting')) return;
  Object.assign(wrapper, { connecting: true });
  socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () =>
    Object.assign(wrapper, { connecting: false }).emit('connect'),
  );
}

function replaceDateHeader(replacements: Replacements, stream: object): void {
  replacements.method(stream, 'respond', ({ args: [headers = {}, options], real }) =>
    Object(options).sendDate === false
      ? real()
      : real([withDate(headers as object, new Date().toUTCString(), 'date'), options]),
  );
  for (const name of ['respondWithFD', 'respondWithFile']) {
    replacements.method(stream, name, ({ program }) =>
      program.refuse(`HTTP/2's ${name}`, 'pipe fs.createReadStream to the stream'),
    );
  }
}
