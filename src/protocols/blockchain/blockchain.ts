import { type Address, hashHex, Process } from '../../kernel/index.ts';

export interface Block {
  /** The name is made of all that the block says, so that nobody can change the past. */
  readonly name: string;
  readonly parent: string;
  readonly height: number;
}

const GENESIS: Block = { name: 'genesis', parent: '', height: 0 };

export type Message =
  | { readonly type: 'block'; readonly block: Block }
  | { readonly type: 'which?'; readonly name: string };

const TRY_EVERY_MS = 100;

/**
 * "Bitcoin: A Peer-to-Peer Electronic Cash System" (Nakamoto, 2008): whoever finds a block, which takes many tries, puts it behind the
 * longest chain that he knows. Two may find one at once; then the chain forks, until one of the ends is longer.
 */
export class Miner extends Process<Message, 'try'> {
  /** @internal */
  blocks: Map<string, Block> = new Map([[GENESIS.name, GENESIS]]);
  /** The parents of these blocks are not known yet. @internal */
  orphans: Block[] = [];
  head: Block = GENESIS;
  /** @internal */
  tries: number;
  /** @internal */
  readonly others: readonly Address[];
  /** A try ends in one of these. @internal */
  readonly luck: readonly boolean[];

  /** @param difficulty  one of so many tries finds a block */
  constructor(others: readonly Address[], tries: number, difficulty: number) {
    super();
    this.others = others;
    this.tries = tries;
    this.luck = Array.from({ length: difficulty }, (_, at) => at === 0);
  }

  override onStart(): void {
    this.setTimer('try', TRY_EVERY_MS);
  }

  override onTimer(): void {
    this.tries -= 1;
    if (this.tries >= 0 && this.choose(this.luck)) this.mine();
    this.sendToAll(this.head);
    if (this.tries > 0) this.setTimer('try', TRY_EVERY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'block') this.take(from, message.block);
    else {
      const block = this.blocks.get(message.name);
      if (block !== undefined) this.send(from, { type: 'block', block });
    }
  }

  /** Leads from the first block to the head. */
  get chain(): readonly string[] {
    const chain: string[] = [];
    for (let at: Block | undefined = this.head; at !== undefined; at = this.blocks.get(at.parent))
      chain.unshift(at.name);
    return chain;
  }

  /** All prefer the same of two chains of one length, so that a fork at the very end is closed, too. */
  protected isBetter({ height, name }: Block): boolean {
    return height > this.head.height || (height === this.head.height && name < this.head.name);
  }

  private mine(): void {
    const content = { miner: this.self, parent: this.head.name, height: this.head.height + 1 };
    const block = { name: hashHex(content).slice(0, 8), parent: content.parent, height: content.height };
    this.blocks.set(block.name, block);
    this.head = block;
  }

  private take(from: Address, block: Block): void {
    if (this.blocks.has(block.name)) return;
    if (!this.blocks.has(block.parent)) {
      if (!this.orphans.some(({ name }) => name === block.name)) this.orphans.push(block);
      this.send(from, { type: 'which?', name: block.parent });
      return;
    }
    this.blocks.set(block.name, block);
    if (this.isBetter(block)) this.head = block;
    const children = this.orphans.filter(({ parent }) => parent === block.name);
    this.orphans = this.orphans.filter(({ parent }) => parent !== block.name);
    for (const child of children) this.take(from, child);
  }

  private sendToAll(block: Block): void {
    for (const each of this.others) this.send(each, { type: 'block', block });
  }
}
