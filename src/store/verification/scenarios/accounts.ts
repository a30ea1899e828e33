import { fromByteString } from '../../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { Compare } from '../../api/kv_pb.ts';
import type { ClientOperation } from './clients.ts';
import { keyOf, put, range, textOf } from './requests.ts';

const STARTING_BALANCE = 100;

/** The balance and mod revision of each account, from a single read. Accounts implement Jepsen's bank workload. */
export type Balances = ReadonlyMap<number, { readonly balance: number; readonly revision: number }>;

export const ALL_ACCOUNTS: StoreRequest = range('account', 'accounu');

export function balancesIn(response: StoreResponse): Balances {
  const balances = new Map<number, { balance: number; revision: number }>();
  if (response.type !== 'range')
    throw new Error(`cannot read the account balances: expected a range response, got ${response.type}`);
  for (const kv of response.kvs) {
    const account = Number(keyOf(kv).slice('account'.length));
    balances.set(account, { balance: Number(textOf(kv)), revision: kv.modRevision });
  }
  return balances;
}

/** Checks that the total balance is unchanged. Returns null, or a description of the violation. */
export function checkTotalBalance(balances: Balances, accounts: number): string | null {
  let sum = 0;
  for (let account = 0; account < accounts; account += 1) sum += balances.get(account)?.balance ?? STARTING_BALANCE;
  const expected = accounts * STARTING_BALANCE;
  return sum === expected ? null : `the total balance must be ${expected}, but a read found ${sum}`;
}

/** Builds a transaction that transfers the amount only if neither account has changed since it was read. */
export function transfer(
  { from, to, amount }: Extract<ClientOperation, { type: 'transfer' }>,
  balances: Balances,
): StoreRequest {
  return {
    type: 'txn',
    compares: [from, to].map((account) => {
      const modRevision = balances.get(account)?.revision ?? 0;
      return Compare.of({ target: 'mod', modRevision, key: fromByteString(accountKey(account)) });
    }),
    success: [
      put(accountKey(from), `${(balances.get(from)?.balance ?? STARTING_BALANCE) - amount}`),
      put(accountKey(to), `${(balances.get(to)?.balance ?? STARTING_BALANCE) + amount}`),
    ],
    failure: [],
  };
}

function accountKey(account: number): string {
  return `account${account}`;
}
