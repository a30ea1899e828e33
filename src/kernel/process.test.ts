import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Address, address } from './address.ts';
import { type AnyProcess, type NodeDefinition, Process, processesOf } from './process.ts';
import { World } from './spec.ts';
import { MemoryStorage } from './storage/memory-storage.ts';

class Server extends Process<never> {
  leads = false;
  override onMessage(): void {}
}

class Client extends Process<never> {
  override onMessage(): void {}
}

const boot = { node: 'n', life: 1, storage: () => new MemoryStorage() };

describe('a node', () => {
  it('of one process is defined by that process, which goes by the name of the node', () => {
    const server = new Server();
    assert.deepEqual([...processesOf(() => server, boot)], [['', server]]);
  });

  it('of several is defined by a map of them', () => {
    const processes = new Map<string, AnyProcess>([
      ['server', new Server()],
      ['client', new Client()],
    ]);
    assert.equal(
      processesOf(() => processes, boot),
      processes,
    );
  });

  it('of anything else is refused, in words that say what to return', () => {
    const odd = (() => Server) as unknown as NodeDefinition;
    assert.throws(() => processesOf(odd, boot), /the definition of node 'n' must return a process .*: got /);
    class Deaf extends (Process as unknown as new () => object) {}
    const deaf = (() => new Deaf()) as unknown as NodeDefinition;
    assert.throws(() => processesOf(deaf, boot), /\(an object with an onMessage method\) or a Map of processes: got /);
  });
});

describe('a world', () => {
  it('finds all processes of a class, with their addresses', () => {
    const processes = new Map<Address, AnyProcess>([
      [address('a'), new Server()],
      [address('b', 'c'), new Client()],
      [address('b'), new Server()],
    ]);
    class Fixed extends World {
      override processes = (): Iterable<readonly [Address, AnyProcess]> => processes;
      override process = (at: Address): AnyProcess | undefined => processes.get(at);
    }
    const servers = new Fixed().all(Server);
    assert.deepEqual(
      servers.map(([at, { leads }]) => [at, leads]),
      [
        ['a', false],
        ['b', false],
      ],
    );
  });
});
