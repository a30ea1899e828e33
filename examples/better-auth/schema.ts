/** Derives each table's indexes and foreign keys from Better Auth's schema, which includes the plugins' tables. */
import type { BetterAuthDBSchema } from 'better-auth/db';
import type { IndexDefinition } from 'coterie';

/** All names are the stored ones, which Better Auth's options `modelName` and `fieldName` can change. */
export interface TableDefinition {
  readonly name: string;
  readonly fields: readonly string[];
  readonly indexes: Readonly<Record<string, IndexDefinition>>;
  /** The foreign keys that point to this table. */
  readonly referencedBy: readonly ForeignKey[];
}

interface ForeignKey {
  readonly table: string;
  readonly field: string;
  readonly referencedField: string;
  readonly onDelete: string;
}

type Model = BetterAuthDBSchema[string];

/** Better Auth searches by these fields, but its schema does not ask for an index. Add your own here. */
const EXTRA_INDEXES: Readonly<Record<string, readonly string[]>> = {
  account: ['accountId'],
  verification: ['expiresAt'],
  walletAddress: ['address'],
};

export function defineTables(schema: BetterAuthDBSchema): TableDefinition[] {
  return Object.entries(schema).map(([key, model]) => ({
    name: model.modelName,
    fields: Object.keys(model.fields).map((field) => storedName(model, field)),
    indexes: indexesOf(key, model),
    referencedBy: Object.values(schema).flatMap((other) => foreignKeys(other, key, model)),
  }));
}

function indexesOf(key: string, model: Model): Record<string, IndexDefinition> {
  const ofFields = Object.entries(model.fields)
    .filter(([field, { unique, index, references }]) => {
      return field !== 'id' && (unique || index || references || EXTRA_INDEXES[key]?.includes(field));
    })
    .map(([field, { unique }]) => ({ fields: [field] as const, unique }));
  const indexes: Record<string, IndexDefinition> = {};
  for (const { fields: declared, unique = false } of [...ofFields, ...(model.indexes ?? [])]) {
    const [first, ...rest] = declared;
    const fields = [storedName(model, first), ...rest.map((field) => storedName(model, field))] as const;
    // Coterie needs a new name for a changed definition, so the name contains the whole definition.
    indexes[[unique ? 'unique' : 'by', ...fields].join('-')] = { fields, unique };
  }
  return indexes;
}

function foreignKeys(from: Model, toKey: string, to: Model): ForeignKey[] {
  return Object.entries(from.fields).flatMap(([field, { references }]) => {
    if (references === undefined || ![toKey, to.modelName].includes(references.model)) return [];
    return {
      table: from.modelName,
      field: storedName(from, field),
      referencedField: storedName(to, references.field),
      onDelete: references.onDelete ?? 'cascade',
    };
  });
}

function storedName(model: Model, field: string): string {
  return model.fields[field]?.fieldName ?? field;
}
