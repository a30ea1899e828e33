/** Blocks and transactions, and the rules that make them valid (sections 2 to 6 of the paper). */
import { hashHex } from '../../kernel/data/hash.ts';

/** Transfers one coin. This spends the coin, and creates a new one whose id is the hash of the transaction. */
export interface Transaction {
  readonly coin: string;
  readonly payee: string;
  /** The signature of the coin's owner. */
  readonly signature: string;
}

export interface Block {
  /** The hash of all other fields. It is also the id of the coin that rewards the miner. */
  readonly name: string;
  readonly parent: string;
  readonly height: number;
  readonly miner: string;
  readonly transactions: readonly Transaction[];
  readonly nonce: number;
}

export type BlockContents = Omit<Block, 'name' | 'nonce'>;

/** The owner of each unspent coin. */
export type Coins = Map<string, string>;

/** The first coin has the id `genesis`, and belongs to ann. */
export const GENESIS: Block = { name: 'genesis', parent: '', height: 0, miner: 'ann', transactions: [], nonce: 0 };

/** A block's hash must start with these hexadecimal digits, which takes 16 attempts on average. */
const TARGET_PREFIX = '0';

/** Models a signed transfer. The payer's name stands for a private key. */
export function pay(payer: string, coin: string, payee: string): Transaction {
  return { coin, payee, signature: hashHex([payer, coin, payee]) };
}

export function idOf(transaction: Transaction): string {
  return hashHex(transaction);
}

export function withNonce(contents: BlockContents, nonce: number): Block {
  return { name: hashHex({ ...contents, nonce }), ...contents, nonce };
}

export function meetsTarget({ name }: Block): boolean {
  return name.startsWith(TARGET_PREFIX);
}

/** The proof of work: increments the nonce until the hash meets the target. */
export function solve(contents: BlockContents): Block {
  let block = withNonce(contents, 0);
  while (!meetsTarget(block)) block = withNonce(contents, block.nonce + 1);
  return block;
}

export function hasProofOfWork(block: Block): boolean {
  const { name, ...hashed } = block;
  return name === hashHex(hashed) && meetsTarget(block);
}

/** Applies a transaction to `coins` if its coin is unspent and the owner has signed. Returns whether it did. */
export function spend(coins: Coins, transaction: Transaction): boolean {
  const { coin, payee, signature } = transaction;
  const owner = coins.get(coin);
  if (owner === undefined || signature !== pay(owner, coin, payee).signature) return false;
  coins.delete(coin);
  coins.set(idOf(transaction), payee);
  return true;
}

/** Replays a valid chain, oldest block first. */
export function unspentCoins(chain: readonly Block[]): Coins {
  const coins: Coins = new Map();
  for (const { name, miner, transactions } of chain) {
    for (const transaction of transactions) spend(coins, transaction);
    coins.set(name, miner);
  }
  return coins;
}
