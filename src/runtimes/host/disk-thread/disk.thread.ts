/** The thread that writes the logs of all nodes of a process. See thread-disk.ts. */
import { workerData } from 'node:worker_threads';
import type { ThreadData } from '../thread.ts';
import { acceptConnection } from './service.ts';

const { port }: ThreadData<null> = workerData;
acceptConnection({ port, disk: null });
