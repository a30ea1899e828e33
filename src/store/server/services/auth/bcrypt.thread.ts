/** Hashes one password with bcrypt, or checks it. bcryptjs is plain JavaScript, and would block the member's thread. */
import { workerData } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import type { ThreadData } from '../../../../runtimes/host/thread.ts';

export type BcryptTask = { readonly password: string } & ({ readonly hash: string } | { readonly cost: number });

const { port, data: task }: ThreadData<BcryptTask> = workerData;
port.postMessage('hash' in task ? compareSync(task.password, task.hash) : hashSync(task.password, task.cost));
