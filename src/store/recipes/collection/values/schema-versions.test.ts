/**
 * An old and a new instance write the same entries at random. The model holds each entry as the new schema must read it: an
 * update has the effect that its function has on that whole value, or is refused and has none.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seedCount } from '../../../../../test/support/seeds.ts';
import { open } from '../../../../exports/coterie.ts';
import { OLD_STATUSES, SCHEMA_VERSIONS, STATUSES, seal } from './schema-versions.fixture.ts';

const STEPS = 250;
const INDEXES = {
  name: { fields: ['fullName'] },
  plan: { fields: ['plan', 'visits'] },
  status: { fields: ['status'] },
  zip: { fields: ['address.zip'] },
  sealed: { fields: ['sealed'], unique: true },
};
const [NAMES, PLANS, ZIPS] = [
  ['Ada', 'Bob'],
  ['free', 'pro'],
  ['1', '2'],
];

const record = (fields) => fc.record(fields, { noNullPrototype: true });
const oneOf = (all) => fc.constantFrom(...all);
const line = record({ sku: oneOf(['tea', 'jam']), count: fc.nat(1), status: oneOf(STATUSES), isGift: fc.boolean() });
const entry = record({
  fullName: oneOf(NAMES),
  sealed: fc.nat(12).map((n) => seal(`secret ${n}`)),
  visits: fc.nat(2),
  status: oneOf(STATUSES),
  history: fc.array(oneOf(STATUSES), { maxLength: 2 }),
  plan: oneOf(PLANS),
  note: oneOf(['a', 'b']),
  address: record({ city: oneOf(['Oslo', 'Rome']), zip: oneOf(ZIPS) }),
  lines: fc.array(line, { maxLength: 3 }),
});

const NEW_LINE = { sku: 'oat', count: 1, status: 'paid' };
const withLines = (change) => (old) => ({ ...old, lines: change(old.lines) });
const more = (each) => ({ ...each, count: each.count + 1 });
/**
 * Update callbacks that must never be rejected as ambiguous. Each gets the old value, a random entry, and the name of
 * the renamed field.
 */
const CLEAR_CHANGES = {
  same: (old) => old,
  visit: (old) => ({ ...old, visits: old.visits + 1 }),
  mutate: (old) => Object.assign(old, { visits: 0 }),
  rename: (old, other, name) => ({ ...old, [name]: other.fullName }),
  reseal: (old, other) => ({ ...old, sealed: other.sealed }),
  pay: (old) => ({ ...old, status: 'paid' }),
  move: (old, other) => ({ ...old, address: { ...old.address, city: other.address.city } }),
  forgeAdmin: (old) => ({ ...old, isAdmin: true, plain: 'secret forged' }),
  clearHistory: (old) => ({ ...old, history: [] }),
  addLine: withLines((all) => [NEW_LINE, ...all]),
  dropLine: withLines((all) => all.slice(1)),
  reverseLines: withLines((all) => all.toReversed()),
  raiseCounts: withLines((all) => all.map(more)),
};
const UNCLEAR_CHANGES = {
  clone: (old) => ({ ...structuredClone(old), visits: 1 }),
  addHistory: (old) => ({ ...old, history: [...old.history, 'paid'] }),
  filterHistory: (old) => ({ ...old, history: old.history.filter((status) => status !== 'due') }),
  dropClonedLine: withLines((all) => structuredClone(all).slice(1)),
  raiseClonedCounts: withLines((all) => structuredClone(all).map(more)),
};
const CHANGES = { ...CLEAR_CHANGES, ...UNCLEAR_CHANGES };

const step = record({
  call: oneOf(['put', 'update', 'update', 'update', 'inTransaction', 'updateMany', 'migrate', 'delete']),
  isOld: fc.boolean(),
  key: oneOf(['a', 'b', 'c', 'd']),
  change: oneOf(Object.keys(CHANGES)),
  other: entry,
});

/** Converts an entry to the form that the old instance can put. */
function asOld({ fullName, sealed, visits, address, lines, history }) {
  const oldLines = lines.map(({ sku, count }) => ({ sku, count, status: 'due' }));
  const rest = { status: 'due', history: history.filter((each) => OLD_STATUSES.includes(each)), lines: oldLines };
  return { name: fullName, sealed, visits, address: { city: address.city }, ...rest };
}

class Run {
  model = new Map();
  refusals = 0;

  constructor(store, [Old, New], oldOptions) {
    this.store = store;
    this.read = (value) => New['~standard'].validate(structuredClone(value)).value;
    this.old = store.collection('c/', Old, oldOptions);
    this.new = store.collection('c/', New, { indexes: INDEXES });
  }

  async perform({ call, isOld, key, change, other }) {
    const entries = isOld ? this.old : this.new;
    const apply = (old) => CHANGES[change](old, other, isOld ? 'name' : 'fullName');
    if (call === 'migrate') return await entries.migrate((stored) => stored);
    if (call === 'delete') return assert.equal(await entries.delete(key), this.model.delete(key));
    const before = structuredClone(this.model.get(key));
    const isPut = call === 'put' || before === undefined;
    const given = isOld ? asOld(other) : other;
    const expected = this.read(isPut ? given : CHANGES[change](before, other, 'fullName'));
    const isDuplicate = this.model.entries().some(([each, { sealed }]) => each !== key && sealed === expected.sealed);
    try {
      if (isPut) await entries.put(key, { ...given, isAdmin: true, plain: 'secret given' });
      else if (call === 'update') await entries.update(key, apply);
      else if (call === 'updateMany') await entries.updateMany({ prefix: key }, apply);
      else await this.store.transact((tx) => entries.in(tx).update(key, apply));
    } catch (error) {
      if (isDuplicate && error.code === 'uniqueViolation') return;
      if (isPut || !isOld || !(change in UNCLEAR_CHANGES) || error.code !== 'invalidValue') throw error;
      this.refusals += 1;
      return;
    }
    assert.ok(!isDuplicate, 'a duplicate is refused');
    this.model.set(key, expected);
  }

  async check() {
    const scan = await Array.fromAsync(this.new.list());
    assert.deepEqual(new Map(scan.map(({ key, value }) => [key, value])), this.model);
    for await (const kv of this.store.range({ prefix: 'c/' })) {
      assert.doesNotMatch(kv.valueText, /secret|isAdmin/);
      assert.ok(!('name' in kv.json() && 'fullName' in kv.json()), kv.valueText);
    }
    for (const [name, field, values] of [
      ['name', 'fullName', NAMES],
      ['plan', 'plan', PLANS],
      ['status', 'status', STATUSES],
      ['zip', 'address.zip', ZIPS],
    ]) {
      for (const wanted of values) {
        const found = await Array.fromAsync(
          this.new.index(name).list({ where: { [field]: wanted } }),
          ({ key }) => key,
        );
        const scanned = scan.filter(
          ({ value }) => field.split('.').reduce((part, each) => part[each], value) === wanted,
        );
        assert.deepEqual({ name, wanted, keys: found.sort() }, { name, wanted, keys: scanned.map(({ key }) => key) });
      }
    }
  }
}

for (const [library, create] of Object.entries(SCHEMA_VERSIONS)) {
  for (let seed = 1; seed <= seedCount(1, 40); seed += 1) {
    test(`two versions of a ${library} schema lose and leak nothing, and lookups equal scans, with seed ${seed}`, async () => {
      await using store = await open(':memory:');
      const run = new Run(store, create(), seed % 2 === 0 ? { indexes: { status: INDEXES.status } } : undefined);
      const steps = await fc.sample(step, { seed, numRuns: STEPS, plugins: [fc.unbiased()] });
      await run.perform({ ...steps[0], call: 'put', isOld: false });
      for (const each of steps) {
        const before = await Array.fromAsync(store.range({ prefix: 'c/' }), (kv) => `${kv.keyText} ${kv.valueText}`);
        try {
          await run.perform(each);
          await run.check();
        } catch (cause) {
          throw new Error(`${JSON.stringify(each)} failed on\n${before.join('\n')}`, { cause });
        }
      }
    });
  }
}
