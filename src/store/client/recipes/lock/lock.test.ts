import { embedded } from '../embedded.fixture.ts';
import { lockSuite } from './lock.suite.ts';

lockSuite('a store in memory', embedded);
