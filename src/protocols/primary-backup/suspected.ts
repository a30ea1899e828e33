import type { Address } from '../../kernel/address.ts';
import type { Checked, Nodes } from '../entry.ts';
import { execute, type Request } from '../key-value.ts';
import { keyValueService, check as small } from './index.ts';
import { Server } from './primary-backup.ts';

export * from './index.ts';

export const mistake = 'the primary serves reads without its backup, even after it was wrongly suspected and replaced';

class ReadsLocally extends Server {
  protected override serve(client: Address, request: Request): void {
    if (request.operation.type === 'get') this.send(client, execute(this.state, request)[1]);
    else super.serve(client, request);
  }
}

const get = { type: 'get', key: 'x' } as const;

export const nodes: Nodes = keyValueService(
  ['a', 'b'],
  { operations: { ann: [{ type: 'put', key: 'x', value: '1' }], bob: [get, get] } },
  (...given) => new ReadsLocally(...given),
);

export const check: Checked = { ...small, budgets: { timers: 2 } };
