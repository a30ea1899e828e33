export { cluster } from '../../compat/protocols/primary-backup-counter.ts';
export * from '../../protocols/primary-backup/index.ts';
