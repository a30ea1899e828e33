export {
  type Bounds,
  CoterieLevel,
  type CoterieLevelOptions,
  type EntriesOptions,
  type Operation,
} from '../store/adapters/abstract-level.ts';
