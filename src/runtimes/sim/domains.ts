import type { NodeId } from '../../kernel/address.ts';
import type { SimulatedWorld } from './world.ts';

/**
 * Failure domains by name, such as racks, power units or data centres. Each lists nodes or other domains. A fault or
 * link override can name a domain in place of a node, and then applies to all nodes of the domain.
 */
export type Domains = Readonly<Record<string, readonly string[]>>;

/** Expands each domain to those of its nodes that are in `nodes`. Domains with no such node are omitted. */
export function nodesOfDomains(domains: Domains, nodes: readonly NodeId[]): NodeId[][] {
  return Object.keys(domains)
    .map((name) => nodesWithin(name, domains, nodes))
    .filter((members) => members.length > 0);
}

/** Expands the name of a node or a domain to those of its nodes that are in `nodes`. */
export function nodesWithin(outer: string, domains: Domains, nodes: readonly NodeId[]): NodeId[] {
  const within = (name: string, path: readonly string[]): NodeId[] => {
    if (nodes.includes(name)) return [name];
    const parts = path.includes(name) ? [] : (domains[name] ?? []);
    return parts.flatMap((part) => within(part, [...path, name]));
  };
  return [...new Set(within(outer, []))];
}

/** Named selectors for fault targets, such as `leader`. Each returns the nodes that currently have the role. */
export type Roles = Readonly<Record<string, (world: SimulatedWorld) => readonly NodeId[]>>;

/** The wildcard that selects every node in a fault or link override. */
export const EVERY_NODE = '*';

/** Resolves the names of nodes, domains and roles to nodes. An unknown name throws. */
export class Names {
  readonly #domains: Domains;
  readonly #roles: Roles;
  readonly #world: SimulatedWorld & { readonly nodes: readonly NodeId[] };

  constructor(world: SimulatedWorld & { readonly nodes: readonly NodeId[] }, domains: Domains, roles: Roles) {
    this.#domains = domains;
    this.#roles = roles;
    this.#world = world;
  }

  /** Resolves names to nodes, in order and without duplicates. */
  nodes(names: readonly string[]): NodeId[] {
    return [...new Set(names.flatMap((name) => this.#named(name, [])))];
  }

  /** Resolves pairs of names to directed links, omitting links from a node to itself. */
  links(pairs: readonly (readonly [from: string, to: string])[]): (readonly [NodeId, NodeId])[] {
    return pairs.flatMap(([from, to]) =>
      this.nodes([from]).flatMap((sender) =>
        this.nodes([to])
          .filter((receiver) => receiver !== sender)
          .map((receiver) => [sender, receiver] as const),
      ),
    );
  }

  #named(name: string, within: readonly string[]): readonly NodeId[] {
    const { nodes } = this.#world;
    if (name === EVERY_NODE) return nodes;
    if (nodes.includes(name)) return [name];
    const role = Object.hasOwn(this.#roles, name) ? this.#roles[name] : undefined;
    if (role !== undefined) return role(this.#world);
    const domain = Object.hasOwn(this.#domains, name) ? this.#domains[name] : undefined;
    if (domain === undefined) throw new Error(`unknown node, domain or role '${name}'; ${this.#known()}`);
    if (within.includes(name)) throw new Error(`the domain '${name}' must not contain itself`);
    return domain.flatMap((part) => this.#named(part, [...within, name]));
  }

  #known(): string {
    return `expected one of: ${[...this.#world.nodes, ...Object.keys(this.#domains), ...Object.keys(this.#roles)].join(', ')}`;
  }
}
