import '../../bin/check-node.cjs';

export { type ConsoleHandler, type ConsoleOptions, createConsole } from '../store/console/handler.ts';
