/** A LevelDB in memory, for liferaft's own log. Like LevelDB, it orders keys by their bytes, and iterates over a snapshot. */
import { AbstractIterator, AbstractLevelDOWN } from 'abstract-leveldown';

export class MemoryLevel extends AbstractLevelDOWN {
  /** Values by their key in hexadecimal, which sorts as the bytes do. */
  #values = new Map();

  _put(key, value, _options, callback) {
    this.#values.set(key.toString('hex'), value);
    setImmediate(callback);
  }

  _del(key, _options, callback) {
    this.#values.delete(key.toString('hex'));
    setImmediate(callback);
  }

  _get(key, _options, callback) {
    const value = this.#values.get(key.toString('hex'));
    setImmediate(callback, value === undefined ? new Error('NotFound') : null, value);
  }

  _iterator({ gt, lt, lte, reverse, limit }) {
    const rows = [...this.#values.keys()]
      .sort()
      .map((hex) => [Buffer.from(hex, 'hex'), this.#values.get(hex)])
      .filter(
        ([key]) => (!gt || key.compare(gt) > 0) && (!lt || key.compare(lt) < 0) && (!lte || key.compare(lte) <= 0),
      );
    if (reverse) rows.reverse();
    if (limit >= 0) rows.splice(limit);
    const iterator = new AbstractIterator(this);
    iterator._next = (callback) => process.nextTick(callback, null, ...(rows.shift() ?? []));
    return iterator;
  }
}
