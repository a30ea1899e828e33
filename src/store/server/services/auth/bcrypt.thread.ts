/** Hashes one password with bcrypt, or checks it. bcryptjs is plain JavaScript, and would block the member's thread. */
import { parentPort, workerData } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';

export type BcryptTask = { readonly password: string } & ({ readonly hash: string } | { readonly cost: number });

const task: BcryptTask = workerData;
parentPort?.postMessage('hash' in task ? compareSync(task.password, task.hash) : hashSync(task.password, task.cost));
