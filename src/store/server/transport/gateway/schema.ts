/** etcd's routes and message types, linked from the generated tables. */
import { assert } from '../../../../kernel/assert.ts';
import { ENUMS, type FieldRow, MESSAGES, ROUTES } from './etcd_pb.ts';

const SCALARS = ['bool', 'int64', 'uint64', 'uint32', 'bytes', 'string'] as const;

export type FieldType =
  | { readonly kind: (typeof SCALARS)[number] }
  | { readonly kind: 'enum'; readonly names: readonly string[] }
  | MessageType;

export interface MessageType {
  readonly kind: 'message';
  /** The message's fields, ordered by field number. */
  readonly fields: Field[];
  /** The message's fields, indexed by field number. */
  readonly byNumber: (Field | undefined)[];
}

export interface Field {
  readonly number: number;
  /** The name in etcd's .proto file, such as `range_end`. Responses use it. */
  readonly name: string;
  /** The other name that requests may use, such as `rangeEnd`. */
  readonly camelName: string;
  readonly type: FieldType;
  readonly isRepeated: boolean;
  /** Whether the field belongs to its message's only `oneof`. */
  readonly isOneof: boolean;
}

export interface Route {
  /** The path of the gRPC method. */
  readonly method: string;
  readonly request: MessageType;
  readonly response: MessageType;
  readonly streams: 'none' | 'serverStream' | 'bidi';
}

/** etcd declares a header for these responses but never sets it. Our services do, so the gateway leaves it out. */
const WITHOUT_HEADER = ['DefragmentResponse', 'MoveLeaderResponse', 'SnapshotResponse'];

/** etcd leaves the header of a nested transaction empty. Our services fill it, so the gateway leaves out its fields. */
const NESTED_TXN_MESSAGES: typeof MESSAGES = {
  NestedTxnResponse: withFieldType('TxnResponse', 'header', 'EmptyHeader'),
  ResponseOp: withFieldType('ResponseOp', 'response_txn', 'NestedTxnResponse'),
  EmptyHeader: [],
};

const messageTypes = new Map<string, MessageType>();

/** The routes by their path below `/v3/`. */
export const routes: ReadonlyMap<string, Route> = new Map(
  ROUTES.map(([path, method, request, response, streams]): [string, Route] => [
    path,
    { method, request: messageType(request), response: messageType(response), streams: streams ?? 'none' },
  ]),
);

function messageType(name: string): MessageType {
  const known = messageTypes.get(name);
  if (known !== undefined) return known;
  const rows = (NESTED_TXN_MESSAGES[name] ?? MESSAGES[name])?.filter(
    ([, field]) => field !== 'header' || !WITHOUT_HEADER.includes(name),
  );
  assert(rows !== undefined, `the gateway's schema has no message ${name}`);
  // Register the type before linking its fields, because transactions are recursive.
  const type: MessageType = { kind: 'message', fields: [], byNumber: [] };
  messageTypes.set(name, type);
  for (const field of rows.map(linkField)) {
    type.fields.push(field);
    type.byNumber[field.number] = field;
  }
  return type;
}

/** Returns the fields of a message, with another type for one of them. */
function withFieldType(message: string, field: string, type: string): readonly FieldRow[] {
  const rows = MESSAGES[message];
  assert(rows !== undefined, `the gateway's schema has no message ${message}`);
  return rows.map((row) => {
    const [number, name, , ...label] = row;
    return name === field ? [number, name, type, ...label] : row;
  });
}

function linkField([number, name, type, label]: FieldRow): Field {
  const camelName = name.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
  return {
    number,
    name,
    camelName,
    type: fieldType(type),
    isRepeated: label === 'repeated',
    isOneof: label === 'oneof',
  };
}

function fieldType(name: string): FieldType {
  const kind = SCALARS.find((scalar) => scalar === name);
  if (kind !== undefined) return { kind };
  const names = ENUMS[name];
  return names === undefined ? messageType(name) : { kind: 'enum', names };
}
