import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import type { HeldFile } from '../../../runtimes/host/directory/guard.ts';
import type { DirectoryLock } from '../../../runtimes/host/directory/lock.ts';
import { startNodeThread } from '../../../runtimes/host/disk-thread/connections.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { Thread } from '../../../runtimes/host/thread.ts';
import type { SecurityOptions } from '../../api/security/options.ts';
import { backupForThread } from '../../backup/destinations/transfer.ts';
import type { BackupSettings } from '../../backup/uploader/hosted-uploader.ts';
import { type WarningCode, warn } from '../../client/kv/warnings.ts';
import type { MemberSettings, Occasion } from '../member/embedded.ts';
import { deserializeError, type SerializedError } from '../member/thread-errors.ts';
import type { ConsoleSettings } from '../options/console-option.ts';

export type { Occasion };

export interface OwnerOptions {
  readonly directory: DataPath;
  readonly name: string;
  /** Only an `open` that has found no owner raises the format, or fails over a busy port. */
  readonly occasion: Occasion;
  readonly settings: MemberSettings;
  readonly console: ConsoleSettings;
  readonly metrics: Endpoint | null;
  readonly backup: BackupSettings | null;
  readonly access: SecurityOptions;
}

export interface OwnerThreadData extends OwnerOptions {
  readonly claim: HeldFile;
}

export type OwnerMessage =
  | { readonly type: 'started'; readonly consoleUrl: string | null }
  | { readonly type: 'warning'; readonly code: WarningCode; readonly message: string }
  | { readonly type: 'failed'; readonly failure: SerializedError };

/** Runs the member of a shared directory in a thread, and releases the directory's lock when that thread has ended. */
export class Owner {
  /** Resolves with the console's URL once the socket is open. Rejects, after the lock is released, if it never opens. */
  readonly started: Promise<string | null>;
  /** Resolves with the cause once the member has stopped and the lock is released. */
  readonly ended: Promise<Error>;
  readonly #thread: Thread;
  readonly #listening = Promise.withResolvers<string | null>();
  readonly #isCommand: boolean;
  #failure: Error | null = null;

  constructor(lock: DirectoryLock, options: OwnerOptions) {
    this.#isCommand = options.occasion === 'command';
    const { backup, transferList } = backupForThread(options.backup);
    this.#thread = startNodeThread('owner', {
      name: `member ${options.name}`,
      data: { ...options, backup, claim: lock.claim } satisfies OwnerThreadData,
      transferList,
      onMessage: (message: OwnerMessage) => this.#onMessage(message),
    });
    this.#thread.worker.unref();
    this.ended = this.#thread.ended.then(async (cause) => {
      await lock.release().catch(() => {}); // the lock's socket is closed even if its files remain
      return this.#failure ?? cause;
    });
    this.started = this.#listening.promise;
    void this.ended.then(this.#listening.reject);
  }

  async close(): Promise<void> {
    this.#thread.worker.ref();
    this.#thread.port.postMessage('close');
    await this.ended;
  }

  #onMessage(message: OwnerMessage): void {
    switch (message.type) {
      case 'started':
        this.#listening.resolve(message.consoleUrl);
        break;
      case 'warning':
        // A command cannot know whether the service compacts its history.
        if (!this.#isCommand || message.code !== 'mostlyHistory') warn(message.code, message.message);
        break;
      case 'failed':
        this.#failure = deserializeError(message.failure);
        break;
      default:
        message satisfies never;
    }
  }
}
