export { type RunCoordinator, type RunCoordinatorOptions, runCoordinator } from '../store/adapters/node-cron.ts';
