/**
 * Runs a write transaction in which Node may terminate the thread.
 *
 * lmdb-js locks a mutex of its own for the length of a transaction, and locks it again when the thread ends
 * (`EnvWrap::cleanupStrayTxns` in 3.5.9). So a thread that is terminated in between waits for itself, and its process can
 * never exit. The exit gates avoid that, except in a worker thread of the application.
 *
 * Only there, the mutex is released at once. It serves lmdb-js's asynchronous writes, which we do not use. The binding
 * has no call for that. Ending a nested transaction releases the mutex, but also clears the binding's pointer to the
 * outer transaction, which is therefore put back. The commit then unlocks a free mutex, which glibc and musl allow. Other
 * systems may not, and rely on the gates alone.
 */
import type { RootDatabase } from 'lmdb';
import { loadLmdb } from '../installation.ts';
import { IS_IN_APPLICATION_WORKER } from '../thread.ts';

/** lmdb-js's binding of an environment in one thread. */
interface NativeEnvironment {
  readonly address: number;
  beginTxn(flags: number): void;
  commitTxn(): void;
}

const CAN_RELEASE_MUTEX = process.platform === 'linux' && process.arch.includes('64');
/** The start of the native object, which is larger than this, and has the pointer to its transaction here. */
const BINDING_BYTES = 128;
/** Without `TXN_ABORTABLE`, a nested transaction shares the outer one, and its commit writes nothing. */
const SHARE_OUTER = 0;

const memories = new WeakMap<NativeEnvironment, BigUint64Array>();

export function transact(root: RootDatabase<Buffer, string>, work: () => void): void {
  if (IS_IN_APPLICATION_WORKER && CAN_RELEASE_MUTEX) transactWithoutMutex(root, work);
  else root.transactionSync(work);
}

function transactWithoutMutex(root: RootDatabase<Buffer, string>, work: () => void): void {
  const binding: NativeEnvironment = Reflect.get(root, 'env');
  const memory = memoryOf(binding);
  const before = memory.slice();
  root.transactionSync(() => {
    const [at, ...others] = memory.keys().filter((index) => memory[index] !== before[index]);
    // Anything but one new pointer means that the binding is not as described above. It is then left alone.
    if (at !== undefined && others.length === 0 && before[at] === 0n) {
      const pointer = memory.slice(at, at + 1);
      binding.beginTxn(SHARE_OUTER);
      binding.commitTxn();
      memory.set(pointer, at);
    }
    work();
  });
}

function memoryOf(binding: NativeEnvironment): BigUint64Array {
  let memory = memories.get(binding);
  if (memory === undefined) {
    const addon: { createBufferForAddress(address: number, bytes: number): Buffer } = Reflect.get(
      loadLmdb(),
      'nativeAddon',
    );
    memory = new BigUint64Array(addon.createBufferForAddress(binding.address, BINDING_BYTES).buffer);
    memories.set(binding, memory);
  }
  return memory;
}
