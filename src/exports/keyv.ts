export { KeyvCoterie, type KeyvCoterieOptions } from '../store/adapters/keyv.ts';
