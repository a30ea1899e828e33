export * from './agreement.ts';
export * from './client.ts';
export * from './messages.ts';
export * from './objection.ts';
export { ReplyCache } from './reply-cache.ts';
export * from './server.ts';
export * from './spec.ts';
