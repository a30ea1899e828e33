/** Checks the B-trees of a database file that nothing writes to meanwhile. Replies with the damage, or with null. */
import { workerData } from 'node:worker_threads';
import type { ThreadData } from '../thread.ts';
import { findDataFileFault } from './check.ts';

const { port, data: file }: ThreadData<string> = workerData;
port.postMessage(findDataFileFault(file, 'inspect'));
