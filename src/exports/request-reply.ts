export { exactlyOnce } from '../store/adapters/request-reply.ts';
