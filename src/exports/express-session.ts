export { CoterieSessions, type CoterieSessionsOptions } from '../store/adapters/express-session.ts';
