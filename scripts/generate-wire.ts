/**
 * Generates `src/store/api/<name>_pb.ts` from `proto/store/<name>.proto`: a type and codec for each message, and a
 * method table for each service. Run `npm run wire` after changing `proto/store`; a test checks that the output is
 * current.
 *
 * A custom generator lets the store use one set of types from the socket to the log, produces fast codecs,
 * and needs no runtime library.
 */
import { readdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

const PROTO = fileURLToPath(new URL('../proto/store/', import.meta.url));
const API = fileURLToPath(new URL('../src/store/api/', import.meta.url));
const LINE_WIDTH = 120;
/** This message's fields are inlined into any message that contains it. */
const INLINED = 'ResponseHeader';

const SCALARS: Readonly<Record<string, string>> = {
  bool: 'boolean',
  whole: 'number',
  int64: 'bigint',
  uint64: 'bigint',
  bytes: 'Uint8Array',
  text: 'string',
};

/** The generated files: path and content. */
export function generateWire(): Map<string, string> {
  const root = new protobuf.Root();
  root.resolvePath = (_origin, target) => `${PROTO}${basename(target)}`;
  const files = readdirSync(PROTO).sort();
  root.loadSync(files, { keepCase: true, alternateCommentMode: true });
  root.resolveAll();
  const declared = root.nestedArray.flatMap(declarations);
  const unionNames = namesInUnions(declared);
  return new Map(
    files.map((file) => {
      const name = basename(file, '.proto');
      const own = declared.filter(({ filename }) => filename === `${PROTO}${file}`);
      return [`${API}${name}_pb.ts`, new Module(name, own, unionNames).text()];
    }),
  );
}

function declarations(object: protobuf.ReflectionObject): protobuf.ReflectionObject[] {
  const nested = object instanceof protobuf.Namespace ? object.nestedArray.flatMap(declarations) : [];
  const isOwn =
    object instanceof protobuf.Type || object instanceof protobuf.Service || object instanceof protobuf.Enum;
  return isOwn ? [...nested, object] : nested;
}

/** A message that holds nothing but a `oneof` is a union. */
function isUnion(object: protobuf.ReflectionObject): object is protobuf.Type {
  return object instanceof protobuf.Type && object.oneofsArray[0]?.fieldsArray.length === object.fieldsArray.length;
}

/** Returns the `type` tag of each union member, which is its field name in the `oneof`. */
function namesInUnions(declared: readonly protobuf.ReflectionObject[]): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const { name: field, resolvedType } of declared.filter(isUnion).flatMap((union) => union.fieldsArray)) {
    const name = camelCase(field);
    const member = resolvedType?.name ?? '';
    if ((names.get(member) ?? name) !== name)
      throw new Error(`${member} is ${name} here, and ${names.get(member)} there`);
    names.set(member, name);
  }
  return names;
}

class Module {
  readonly #name: string;
  readonly #declared: readonly protobuf.ReflectionObject[];
  readonly #unionNames: ReadonlyMap<string, string>;
  readonly #imports: Map<string, Set<string>> = new Map();

  constructor(name: string, declared: readonly protobuf.ReflectionObject[], unionNames: ReadonlyMap<string, string>) {
    this.#name = name;
    this.#declared = declared;
    this.#unionNames = unionNames;
  }

  text(): string {
    // Services come last, because they refer to the codecs.
    const ordered = this.#declared.toSorted(
      (a, b) => Number(a instanceof protobuf.Service) - Number(b instanceof protobuf.Service),
    );
    const body = ordered.map((object) => this.#declaration(object));
    const imports = [...this.#imports]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([from, names]) => wrap('import { ', [...names].sort(), ` } from './${from}.ts';`));
    const head = `// Generated from proto/store/${this.#name}.proto by scripts/generate-wire.ts (npm run wire). Do not edit.`;
    return `${[head, ...imports].join('\n')}\n\n${body.join('\n\n')}\n`;
  }

  #declaration(object: protobuf.ReflectionObject): string {
    if (object instanceof protobuf.Service) return this.#service(object);
    if (object instanceof protobuf.Enum) {
      const { name } = object;
      return `${comment(object)}${wrap(`export const ${name} = [`, namesOf(object), '] as const;')}
export type ${name} = (typeof ${name})[number];`;
    }
    if (!(object instanceof protobuf.Type)) throw new Error(`cannot generate ${object.fullName}`);
    return comment(object) + (isUnion(object) ? this.#union(object) : this.#message(object));
  }

  /** Returns a declaration's name, and imports it if it is in another file. */
  #use(object: protobuf.ReflectionObject): string {
    const home = basename(object.filename ?? '', '.proto');
    return home === this.#name ? object.name : this.#import(`${home}_pb`, object.name);
  }

  #import(from: string, name: string): string {
    this.#imports.set(from, (this.#imports.get(from) ?? new Set()).add(name));
    return name.replace(/^type /, '');
  }

  #union({ name, fieldsArray }: protobuf.Type): string {
    this.#import('codec', 'type UnionCodec');
    this.#import('codec', 'union');
    const members = fieldsArray.map((field) => this.#use(messageOf(field)));
    const table = fieldsArray.map((field) => `${camelCase(field.name)}: [${field.id}, ${messageOf(field).name}]`);
    return [
      wrap(`export type ${name} = `, members, ';', ' | '),
      wrap(`export const ${name}: UnionCodec<${name}> = union('${name}', () => ({ `, table, ' }));'),
    ].join('\n');
  }

  #message(type: protobuf.Type): string {
    const { name, fieldsArray } = type;
    this.#import('codec', 'type Codec');
    this.#import('codec', 'message');
    const unionName = this.#unionNames.get(name);
    const inlined = fieldsArray.find((field) => field.resolvedType?.name === INLINED);
    const types = fieldsArray
      .filter((field) => field !== inlined)
      .map((field) => `${comment(field, '  ')}  readonly ${this.#typedName(field)};`);
    const ordered = fieldsArray.toSorted((a, b) => a.id - b.id);
    const read = ordered.map((field) => this.#read(field));
    if (unionName !== undefined) {
      types.unshift(`  readonly type: '${unionName}';`);
      read.unshift(`type: '${unionName}'`);
    }
    // Fields are written from the last to the first, as the wire's writer goes backward.
    const written = ordered.reverse().map((field) => `write.${this.#call(field, 'm')};`);
    const base = inlined === undefined ? '' : ` extends ${this.#use(messageOf(inlined))}`;
    return [
      types.length === 0 && base === ''
        ? `export type ${name} = Record<string, never>;`
        : block(`export interface ${name}${base}`, types),
      twoFunctions(`export const ${name}: Codec<${name}> = message(`, read, written),
    ].join('\n');
  }

  #typedName(field: protobuf.Field): string {
    const one = this.#typeOf(field);
    const type = field.repeated ? `readonly ${one}[]` : one;
    const isMaybe = field.resolvedType instanceof protobuf.Type && !field.repeated;
    return `${camelCase(field.name)}${isOptional(field) ? '?' : ''}: ${type}${isMaybe ? ' | null' : ''}`;
  }

  #typeOf({ resolvedType, ...field }: protobuf.Field): string {
    return resolvedType === null ? (SCALARS[scalarOf(field)] ?? '') : this.#use(resolvedType);
  }

  #read(field: protobuf.Field): string {
    const name = camelCase(field.name);
    const read = `read.${this.#call(field)}`;
    if (field.resolvedType?.name === INLINED) return `...${read}`;
    return isOptional(field) ? `...read.optional('${name}', ${read.replace('(', ', ')}` : `${name}: ${read}`;
  }

  /** Returns the code that reads a field or, if `from` is given, writes it from that variable. */
  #call(field: protobuf.Field, from?: string): string {
    const { id, resolvedType, repeated } = field;
    const name = camelCase(field.name);
    const value = from === undefined ? [] : [resolvedType?.name === INLINED ? from : `${from}.${name}`];
    const given = (...how: readonly string[]): string =>
      `(${[id, ...how.slice(0, 1), ...value, ...how.slice(1)].join(', ')})`;
    this.#import('codec', from === undefined ? 'read' : 'write');
    if (resolvedType instanceof protobuf.Enum) {
      return `${repeated ? 'names' : 'name'}${given(this.#use(resolvedType), `'${name}'`)}`;
    }
    if (resolvedType !== null) {
      const how = resolvedType.name === INLINED ? 'header' : repeated ? 'list' : 'one';
      return how + given(this.#use(resolvedType));
    }
    const scalar = scalarOf(field);
    return repeated ? `list${given(this.#import('codec', scalar.toUpperCase()))}` : scalar + given();
  }

  #service(service: protobuf.Service): string {
    this.#import('codec', 'type Method');
    this.#import('codec', 'method');
    const methods = service.methodsArray.map((method) => {
      const {
        name,
        resolvedRequestType: request,
        resolvedResponseType: response,
        requestStream,
        responseStream,
      } = method;
      if (request === null || response === null) throw new Error(`${method.fullName} has no types`);
      const [asked, answered] = [this.#use(request), this.#use(response)];
      const streams = requestStream ? ", 'bidi'" : responseStream ? ", 'serverStream'" : '';
      const path = `/${service.fullName.slice(1)}/${name}`;
      const call = `  ${lowerFirst(name)}: method('${path}', ${asked}, ${answered}${streams}) as`;
      const type = `Method<${asked}, ${answered}>,`;
      return `${call}${call.length + type.length < LINE_WIDTH ? ' ' : '\n    '}${type}`;
    });
    return `${comment(service)}export const ${lowerFirst(service.name)}Service = {\n${methods.join('\n')}\n};`;
  }
}

function isOptional({ options }: protobuf.Field): boolean {
  return options?.['proto3_optional'] === true;
}

function scalarOf({ type, options, fullName }: Pick<protobuf.Field, 'type' | 'options' | 'fullName'>): string {
  const isNumber = /^u?int(?:32|64)$/.test(type) && options?.['jstype'] !== 'JS_NORMAL';
  const scalar = isNumber ? 'whole' : type === 'string' ? 'text' : type;
  if (!(scalar in SCALARS)) throw new Error(`cannot generate ${fullName}: no codec for ${type}`);
  return scalar;
}

function messageOf({ resolvedType, fullName }: protobuf.Field): protobuf.Type {
  if (resolvedType instanceof protobuf.Type) return resolvedType;
  throw new Error(`${fullName} is no message`);
}

/** Returns an enum's quoted names (`NOT_EQUAL` becomes 'notEqual'). Each value must equal its index. */
function namesOf({ values, fullName }: protobuf.Enum): string[] {
  const names = Object.keys(values);
  if (names.some((name, place) => values[name] !== place)) throw new Error(`${fullName} has gaps in its numbers`);
  return names.map((name) => `'${camelCase(name.toLowerCase())}'`);
}

/** Makes a doc comment of what the .proto says before a declaration. */
function comment({ comment: text }: protobuf.ReflectionObject, indent = ''): string {
  if (text === null || text === '') return '';
  const words = text.replaceAll('\n', ' ');
  if (indent.length + words.length + 7 <= LINE_WIDTH) return `${indent}/** ${words} */\n`;
  return `${indent}/**\n${fill(words.split(' '), ' ', `${indent} * `)}\n${indent} */\n`;
}

/** Formats a call that takes a decoder and an encoder, on as few lines as possible. */
function twoFunctions(callee: string, read: readonly string[], written: readonly string[]): string {
  if (written.length === 0) return `${callee}() => ({ ${read.join(', ')} }), () => {});`.replace('{  }', '{}');
  const reader = `() => ({ ${read.join(', ')} })`;
  const writer = written.length < 2 ? `(m) => ${written[0]?.slice(0, -1)}` : `(m) => { ${written.join(' ')} }`;
  const line = `${callee}${reader}, ${writer});`;
  if (line.length <= LINE_WIDTH) return line;
  if (Math.max(reader.length, writer.length) + 3 <= LINE_WIDTH) return `${callee}\n  ${reader},\n  ${writer},\n);`;
  return `${callee}() => ({\n${fill(read, ', ', '  ')}\n}), (m) => {\n${fill(written, ' ', '  ')}\n});`;
}

/** Fields stand on one line if they fit and have no comments. */
function block(head: string, fields: readonly string[]): string {
  const inside = fields.map((field) => field.trim()).join(' ');
  const line = inside === '' ? `${head} {}` : `${head} { ${inside.replace(/;$/, '')} }`;
  return line.length <= LINE_WIDTH && !line.includes('/**') ? line : `${head} {\n${fields.join('\n')}\n}`;
}

/** Joins `parts` between `before` and `after`, wrapping at the line width. */
function wrap(before: string, parts: readonly string[], after: string, separator = ', '): string {
  const line = `${before}${parts.join(separator)}${after}`;
  if (line.length <= LINE_WIDTH) return line;
  const indent = /^ */.exec(before)?.[0] ?? '';
  const end = after === ';' ? after : `\n${indent}${after.trimStart()}`;
  return `${before.trimEnd()}\n${fill(parts, separator, `${indent}  `)}${end}`;
}

function fill(parts: readonly string[], separator: string, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const [index, part] of parts.entries()) {
    const next = `${part}${index === parts.length - 1 ? '' : separator}`;
    if (line !== indent && line.length + next.trimEnd().length > LINE_WIDTH) {
      lines.push(line.trimEnd());
      line = indent;
    }
    line += next;
  }
  return [...lines, line.trimEnd()].join('\n');
}

/** Turns `range_end` into `rangeEnd`. */
function camelCase(name: string): string {
  return name.replace(/_(\w)/g, (_match, letter: string) => letter.toUpperCase());
}

function lowerFirst(name: string): string {
  return name === name.toUpperCase() ? name.toLowerCase() : name.charAt(0).toLowerCase() + name.slice(1);
}

if (import.meta.main) {
  for (const [path, text] of generateWire()) {
    writeFileSync(path, text);
    console.log(`wrote ${path}`);
  }
}
