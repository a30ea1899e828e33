/** The entry point `coterie/protocols/request-reply`. */
export * from './protocol.ts';
