/** The messages between the application's thread (thread-host.ts) and a member's thread (member.thread.ts). */
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { QueueAddress, ToDispatcher, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import type { PurgeTarget } from '../../api/purge.ts';
import type { SecurityOptions } from '../../api/security/options.ts';
import type { BackupSettings } from '../../backup/uploader/hosted-uploader.ts';
import type { ConnectOptions } from '../../client/connection.ts';
import type { WarningCode } from '../../client/kv/warnings.ts';
import type { InstanceKind, ServerOptions, SharedKind } from '../../server/index.ts';
import type { ConsoleSettings } from '../options/console-option.ts';
import type { MemberSettings } from './embedded.ts';
import type { SerializedError } from './thread-errors.ts';

export interface ThreadOptions {
  readonly directory: DataPath;
  readonly name: string;
  readonly settings: MemberSettings & Pick<ServerOptions, 'listen' | 'claim'>;
  /** Timeout of the calls that the application's thread sends. Default: the member's timeout. */
  readonly timeoutMs?: number | undefined;
  readonly console: ConsoleSettings;
  readonly metrics: Endpoint | null;
  readonly backup: BackupSettings | null;
  /** TLS and credentials, both for the member's ports and for an instance's requests to the other instances. */
  readonly access: ConnectOptions & SecurityOptions;
}

export interface ThreadStart {
  readonly kind: InstanceKind | SharedKind;
  readonly options: ThreadOptions;
}

/** The callbacks through which a member reports to the application's thread. */
export interface MemberEvents {
  /** Receives the URL of the console's own port, if it has one. */
  readonly onConsole: (url: string) => void;
  /** Emits a process warning. */
  readonly onWarning: (code: WarningCode | undefined, message: string) => void;
  /** Called if the member stops by itself. */
  readonly onStopped: (error: Error) => void;
}

/** A member that has started, as its thread sees it. */
export interface ThreadMember {
  /** Executes a request from the application's thread. Absent if the member's clients use a socket. */
  readonly handle?: (request: ThreadRequest) => Promise<unknown>;
  /** Handles a message of a worker's queue stream. Present if `handle` is. */
  readonly handleQueue?: (command: QueueCommand, post: (event: QueueEvent) => void) => void;
  close(): Promise<void>;
}

export type ToThread = { readonly type: 'close' } | ThreadRequest | QueueCommand;

export type FromThread =
  | { readonly type: 'started'; readonly consoleUrl: string | null }
  | { readonly type: 'warning'; readonly code: WarningCode | undefined; readonly message: string }
  | { readonly type: 'stopped' | 'failed'; readonly error: SerializedError }
  | ThreadResponse
  | QueueEvent;

/** The messages of a worker's stream to a dispatcher. They get no response. */
export type QueueCommand =
  | { readonly type: 'openQueue'; readonly stream: number; readonly queue: QueueAddress; readonly hello: WorkerHello }
  | { readonly type: 'toDispatcher'; readonly stream: number; readonly message: ToDispatcher }
  | { readonly type: 'closeQueue'; readonly stream: number };

export interface QueueEvent {
  readonly type: 'toWorker';
  readonly stream: number;
  readonly message: ToWorker;
  /** The message's error in serialized form, which replaces the original because `postMessage` would drop its class. */
  readonly error: SerializedError | null;
}

/**
 * Store requests and responses are sent encoded, because cloning an object would copy the whole buffer behind each of
 * its byte views.
 */
export type ThreadCommand =
  | { readonly type: 'status' }
  | { readonly type: 'call'; readonly request: Uint8Array; readonly isCancellable: boolean }
  | { readonly type: 'purge'; readonly target: PurgeTarget }
  | { readonly type: 'backup'; readonly path: GivenPath; readonly keep: number | undefined }
  /** `readBackup` pulls one part of a streamed backup. The first pull starts the backup. */
  | { readonly type: 'readBackup' | 'endBackup'; readonly backup: number }
  | { readonly type: 'cancel'; readonly call: number }
  | { readonly type: 'watch'; readonly watch: number; readonly request: Uint8Array }
  /** `next` pulls one watch response. The thread reads no further until the next pull, which gives backpressure. */
  | { readonly type: 'next' | 'requestProgress' | 'unwatch'; readonly watch: number };

export type ThreadRequest = ThreadCommand & { readonly id: number };

export type ThreadResponse =
  | { readonly type: 'response'; readonly id: number; readonly value: unknown }
  | { readonly type: 'rejection'; readonly id: number; readonly error: SerializedError };
