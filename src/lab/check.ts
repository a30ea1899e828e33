/** `coterie/check` has the checker of protocols, and the checkers of what the clients of a system saw. */
export * from '../runtimes/check/index.ts';
export {
  type Envelope,
  processModel,
  type ToldStep,
  tellResult,
  tellRun,
  tellViolation,
  toldSteps,
  withoutHints,
} from './deprecated/check.ts';
export * from './histories/index.ts';
