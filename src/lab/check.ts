/** `coterie/check`: the model checker for protocols, and consistency checkers for client histories. */

export {
  type Envelope,
  processModel,
  type ToldStep,
  tellResult,
  tellRun,
  tellViolation,
  toldSteps,
  withoutHints,
} from '../compat/lab/check.ts';
export * from '../runtimes/check/index.ts';
export { external } from './external/declaration.ts';
export { type ExternalOptions, ExternalProcess } from './external/external-process.ts';
export * from './histories/index.ts';
