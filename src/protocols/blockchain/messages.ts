/** The form of a valid message. Any peer may be faulty, so a node checks the form before it reads any field. */
import { count, list, record, text, union } from '../../kernel/data/schema.ts';
import type { Block, Transaction } from './ledger.ts';

export type Message =
  | { readonly type: 'transaction'; readonly transaction: Transaction }
  | { readonly type: 'block'; readonly block: Block }
  /** Requests a missing block. */
  | { readonly type: 'which?'; readonly name: string }
  /** Acknowledges that a block and all its ancestors are stored. */
  | { readonly type: 'have'; readonly name: string };

const transaction = record<Transaction>({
  coin: ['coin', text],
  payee: ['payee', text],
  signature: ['signature', text],
});

const block = record<Block>({
  name: ['name', text],
  parent: ['parent', text],
  height: ['height', count],
  miner: ['miner', text],
  transactions: ['transactions', list(transaction)],
  nonce: ['nonce', count],
});

const schema = union<Message>({
  transaction: { transaction: ['transaction', transaction] },
  block: { block: ['block', block] },
  'which?': { name: ['name', text] },
  have: { name: ['name', text] },
});

export function isWellFormed(message: Message): boolean {
  return schema.check(message, 'refuse') === null;
}
