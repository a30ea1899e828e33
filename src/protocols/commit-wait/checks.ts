import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** A crash may lose the input that begins the first transaction, so only safety is required. */
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit', eventually: undefined } },
});
