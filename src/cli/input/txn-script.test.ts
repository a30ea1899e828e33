import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { compare, op } from '../../exports/coterie.ts';
import { parseTxn } from './txn-script.ts';

describe('a transaction script', () => {
  it('parses into the corresponding transaction', () => {
    const script = `
      # take the lock
      if version lock = 0
      if value "my key" != "two words"
      if mod a < 7
      if create b > 3

      then put lock me
      then get jobs/ --prefix
      else del a --range b   # and a comment
      else get ""\\u0000"" `.replace('""\\u0000""', '"\\u0000"');
    assert.deepEqual(parseTxn(script), {
      compares: [
        compare.version('lock').equals(0),
        compare.value('my key').notEquals('two words'),
        compare.modRevision('a').lessThan(7),
        compare.createRevision('b').greaterThan(3),
      ],
      success: [op.put('lock', 'me'), op.get({ prefix: 'jobs/' })],
      failure: [op.delete({ from: 'a', to: 'b' }), op.get('\0')],
    });
  });

  it('rejects < and > with an unquoted number, because values compare as bytes', () => {
    for (const number of ['100', '-1', '+1', '0100', '1.5', '.5', '1,000', '1e3']) {
      for (const sign of ['>', '<'])
        assert.throws(() => parseTxn(`if value credit ${sign} ${number}`), {
          code: 'wrongUse',
          message: /^line 1 of the transaction: . compares values as bytes and not as numbers/,
        });
    }
    assert.deepEqual(
      parseTxn('if value a > "0100"\nif value b < 2027-01-01\nif value c = 100\nif value d > m').compares,
      [
        compare.value('a').greaterThan('0100'),
        compare.value('b').lessThan('2027-01-01'),
        compare.value('c').equals('100'),
        compare.value('d').greaterThan('m'),
      ],
    );
  });

  it('rejects a missing key, as left by an unset shell variable', () => {
    for (const [operation, message] of [
      ['del "" --prefix', /KEY must not be empty: to delete every key, write del --all/],
      ['del "" --range m', /KEY must not be empty/],
      ['del  --prefix', /KEY is missing/],
      ['get  --prefix', /KEY is missing/],
      ['del a --range', /END is missing/],
      ['del --all a', /unexpected 'a'/],
    ])
      assert.throws(() => parseTxn(`then ${operation}`), { code: 'wrongUse', message });
    assert.deepEqual(parseTxn('then del "--all"').success, [op.delete('--all')]);
  });

  for (const [script, message] of [
    ['', "the transaction is empty: write lines like 'then put KEY TEXT'; see 'coterie txn --help'"],
    ['than put a b', "line 1 of the transaction: expected if or then or else, found 'than'; see 'coterie txn --help'"],
    ['\nthen put a', "line 2 of the transaction: TEXT is missing; see 'coterie txn --help'"],
    ['then put a b c', "line 1 of the transaction: unexpected 'c' at the end of the line; see 'coterie txn --help'"],
    ['if version a = x', "line 1 of the transaction: expected a whole number, found 'x'; see 'coterie txn --help'"],
    ['then put a "\\x"', 'line 1 of the transaction: "\\x" is not a valid JSON string; see \'coterie txn --help\''],
  ] as const) {
    it(`is rejected with the number of the invalid line: ${JSON.stringify(script)}`, () => {
      assert.throws(() => parseTxn(script), { code: 'wrongUse', message });
    });
  }
});
