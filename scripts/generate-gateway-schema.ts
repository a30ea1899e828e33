/**
 * Generates the JSON gateway's routes and field names from etcd's own .proto files:
 *
 *     node scripts/generate-gateway-schema.ts ETCD_SOURCE_DIRECTORY
 *
 * `proto/store` cannot supply them. It shares field numbers with etcd but not names, and it has extra fields that the
 * gateway must neither accept nor show. Run this script only to follow a new etcd release.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { isRecord } from '../src/kernel/is-object.ts';

const OUTPUT = new URL('../src/store/server/transport/gateway/etcd_pb.ts', import.meta.url);
const FILES = [
  'api/mvccpb/kv.proto',
  'api/authpb/auth.proto',
  'api/etcdserverpb/rpc.proto',
  'server/etcdserver/api/v3lock/v3lockpb/v3lock.proto',
  'server/etcdserver/api/v3election/v3electionpb/v3election.proto',
];
const LINE_WIDTH = 120;

interface HttpRule {
  readonly post: string;
  readonly additional_bindings?: HttpRule;
}

function generate(source: string): string {
  const read = (file: string): string => readFileSync(join(source, file), 'utf8');
  const [, version] = /\bVersion\s+= "(.+)"/.exec(read('api/version/version.go')) ?? [];
  const root = new protobuf.Root();
  for (const file of FILES) protobuf.parse(read(file), root, { keepCase: true });
  root.resolveAll();

  const methods = root.nestedArray
    .flatMap((child) => (child instanceof protobuf.Namespace ? child.nestedArray : []))
    .flatMap((child) => (child instanceof protobuf.Service ? child.methodsArray : []));
  const used = new Set<protobuf.Type | protobuf.Enum | null>(
    methods.flatMap((method) => [method.resolvedRequestType, method.resolvedResponseType]),
  );
  for (const type of used) {
    if (type instanceof protobuf.Type) for (const field of type.fieldsArray) used.add(field.resolvedType);
  }
  const messages = [...used].filter((type) => type instanceof protobuf.Type);
  const enums = [...used].filter((type) => type instanceof protobuf.Enum);
  const names = [...messages, ...enums].map(({ name }) => name);
  if (new Set(names).size < names.length) throw new Error('two types have the same name: qualify them');

  return `// Generated from the .proto files of etcd ${version} by scripts/generate-gateway-schema.ts. Do not edit.

export type RouteRow = readonly [
  route: string, method: string, request: string, response: string, streams?: 'serverStream' | 'bidi',
];
export type FieldRow = readonly [number: number, name: string, type: string, label?: 'repeated' | 'oneof'];

export const ROUTES: readonly RouteRow[] = [
${methods.flatMap(routeRows).join('\n')}
];

/** The fields of each message, ordered by number. */
export const MESSAGES: Readonly<Record<string, readonly FieldRow[]>> = {
${messages.map((type) => entry(type.name, fieldRows(type))).join('\n')}
};

/** The names of each enum's values, indexed by number. */
export const ENUMS: Readonly<Record<string, readonly string[]>> = {
${enums.map((type) => entry(type.name, valueNames(type))).join('\n')}
};
`;
}

function routeRows(method: protobuf.Method): string[] {
  const rule = method.parsedOptions?.map((option) => option['(google.api.http)']).find(isHttpRule);
  if (rule === undefined) throw new Error(`${method.name} has no google.api.http option with a POST route`);
  const streams = method.requestStream ? ['bidi'] : method.responseStream ? ['serverStream'] : [];
  const path = `/${method.parent?.fullName.slice(1)}/${method.name}`;
  return [rule, ...(rule.additional_bindings ? [rule.additional_bindings] : [])].map(({ post }) => {
    const cells = [post.replace('/v3/', ''), path, method.requestType, method.responseType, ...streams];
    return `  ${list(cells.map(quote), 0)},`;
  });
}

function isHttpRule(value: unknown): value is HttpRule {
  return isRecord(value) && 'post' in value;
}

function fieldRows({ name, fieldsArray, oneofsArray }: protobuf.Type): string[] {
  if (oneofsArray.length > 1) throw new Error(`${name} has several oneofs, but the gateway supports one a message`);
  return fieldsArray
    .toSorted((a, b) => a.id - b.id)
    .map((field) => {
      const label = field.repeated ? ['repeated'] : field.partOf ? ['oneof'] : [];
      return `[${field.id}, ${[field.name, field.resolvedType?.name ?? field.type, ...label].map(quote).join(', ')}]`;
    });
}

function valueNames({ name, values }: protobuf.Enum): string[] {
  const names = Object.keys(values);
  if (names.some((value, index) => values[value] !== index)) throw new Error(`${name} has gaps in its numbers`);
  return names.map(quote);
}

function entry(name: string, items: readonly string[]): string {
  return `  ${name}: ${list(items, name.length + 2)},`;
}

/** Formats an array on one line if it fits after `prefixWidth` characters, and otherwise with one item a line. */
function list(items: readonly string[], prefixWidth: number): string {
  const line = `[${items.join(', ')}]`;
  return prefixWidth + line.length + 3 <= LINE_WIDTH ? line : `[\n${items.map((item) => `    ${item},\n`).join('')}  ]`;
}

function quote(text: string): string {
  return `'${text}'`;
}

const [source] = process.argv.slice(2);
if (source === undefined || source.startsWith('-')) {
  console.log('node scripts/generate-gateway-schema.ts ETCD_SOURCE_DIRECTORY');
  process.exit(source === '--help' ? 0 : 2);
}
writeFileSync(OUTPUT, generate(source));
