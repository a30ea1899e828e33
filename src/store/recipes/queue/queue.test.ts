// Slow: the quick run omits this file.
import { embedded } from '../embedded.fixture.ts';
import { queueSuite } from './queue.suite.ts';

queueSuite('a store in memory', embedded);
