/** Gives every public call of the store an unknown option, and odd values for each argument and option. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { isCoterieError } from '../../src/exports/coterie.ts';
import { collectWarnings } from '../../src/store/client/kv/warnings.fixture.ts';
import { CALLS, openFilled, WRONG_TYPE } from './calls.ts';

/** The table has the methods of these interfaces under the names of those that inherit them. */
const INHERITORS = { BulkWriter: ['Collection', 'CollectionIndex'], Comparison: [], Clock: [] };
const ODD_VALUES = [undefined, '', null, 0, WRONG_TYPE];

/** Ends what a call has started. An iterable may report an error only to its loop. */
async function finish(result) {
  if (result?.[Symbol.asyncIterator]) {
    const iterator = result[Symbol.asyncIterator]();
    const first = iterator.next();
    await Promise.race([first, setImmediate()]).finally(() => iterator.return());
    await first;
  }
  await result?.[Symbol.asyncDispose]?.();
}

/** Makes calls on a store that has the same content for each. */
class Caller {
  #call;
  #store = null;

  constructor(call) {
    this.#call = call;
  }

  /** Resolves with the message if the call refuses these arguments, and otherwise with null. */
  async refusalOf(given) {
    this.#store ??= await openFilled();
    const store = this.#store;
    const before = await store.get('k');
    try {
      await finish(await this.#call(store, ...given));
    } catch (error) {
      assert.ok(isCoterieError(error), `${inspect(given)} gives ${inspect(error)}`);
      if (error.code === 'invalidArgument') {
        assert.deepEqual(await store.get('k'), before, `${inspect(given)} was refused, but has written`);
        return error.message;
      }
    }
    await this[Symbol.asyncDispose]();
    return null;
  }

  async accepted(toArguments) {
    const accepted = [];
    for (const value of ODD_VALUES) if ((await this.refusalOf(toArguments(value))) === null) accepted.push(value);
    return accepted;
  }

  async [Symbol.asyncDispose]() {
    await this.#store?.close();
    this.#store = null;
  }
}

function expectedValues(listed = [], hasDefault = false) {
  const { values = [], refusesUndefined = false } = Array.isArray(listed) ? { values: listed } : listed;
  return ODD_VALUES.filter(
    (value) => values.includes(value) || (value === undefined && hasDefault && !refusesUndefined),
  );
}

for (const [name, [call, declared, accepts]] of Object.entries(CALLS)) {
  test(`${name} refuses an unknown option, and each odd value that is not listed`, async (t) => {
    collectWarnings(t);
    await using caller = new Caller(call);
    const valid = declared.map((argument) => (argument?.isOptions ? argument.given : argument));
    if (!valid.includes(null)) assert.equal(await caller.refusalOf(valid), null);
    const [actual, expected] = [{}, {}];
    for (const [at, argument] of declared.entries()) {
      actual[at] = await caller.accepted((value) => valid.with(at, value));
      expected[at] = expectedValues(accepts[at], argument?.isOptions);
      if (!argument?.isOptions) continue;
      const withOption = (option, value) => valid.with(at, { ...argument.given, [option]: value });
      assert.notEqual(await caller.refusalOf(withOption('unknown', undefined)), null);
      const message = await caller.refusalOf(withOption('unknown', 1));
      const listing = /has no option "unknown"\. (?:It takes no options|Valid options: (.*))$/.exec(message);
      assert.ok(listing, `the error lists the valid options: ${message}`);
      for (const option of listing[1]?.split(', ') ?? []) {
        actual[option] = await caller.accepted((value) => withOption(option, value));
        expected[option] = expectedValues(accepts[option], true);
      }
    }
    assert.deepEqual(actual, expected);
  });
}

test('the table has every method of the store that takes an argument', () => {
  const report = readFileSync(new URL('../../api/current.txt', import.meta.url), 'utf8');
  const methods = Array.from(report.matchAll(/^coterie (\w+)\.(\w+): \2(?:<.*>)?\([^)]/gm), ([, owner, method]) => {
    const owners = INHERITORS[owner] ?? [owner];
    return owners.map((each) => `${each}.${method}`);
  }).flat();
  assert.ok(methods.includes('Queue.add'));
  assert.deepEqual(
    [...new Set(methods)].filter((method) => !(method in CALLS)),
    [],
  );
});
