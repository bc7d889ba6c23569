import type { Message, NamedField } from '../schema/message.ts';
import type { ListType, ValueType } from '../schema/value-type.ts';

/**
 * How server-side apply treats a value.
 * - `unit`: owned as a whole. These are scalars, and atomic lists and maps.
 * - `record`: each field is owned separately.
 * - `list`: each item is owned separately, regardless of its position.
 * - `free`: no schema. Objects are treated as records, everything else as a unit.
 */
export type MergeType = { readonly kind: 'unit' } | RecordType | ItemsType | { readonly kind: 'free' };

export interface RecordType {
  readonly kind: 'record';
  /** The type of a field that the schema declares. */
  named(field: string): MergeType | undefined;
  /** The type of all other fields; absent if there can be none. */
  readonly others?: MergeType;
  /** Fields that are always present, with their empty values. No manager adds or removes them. */
  readonly constant?: ReadonlyMap<string, unknown>;
}

export interface ItemsType {
  readonly kind: 'list';
  /** The fields that identify an item. If empty, items are identified by their value. */
  readonly keys: readonly string[];
  /** The defaults for keys that an item omits. */
  readonly keyDefaults: Readonly<Record<string, unknown>>;
  readonly of: MergeType;
}

const unit: MergeType = { kind: 'unit' };

const known = new WeakMap<Message<object>, MergeType>();

export function mergeTypeOf(message: Message<object>): MergeType {
  let type = known.get(message);
  if (type === undefined) {
    type = message.atomic === true ? unit : recordOf(message);
    known.set(message, type);
  }
  return type;
}

/** Field types are resolved lazily, because messages can be recursive. */
function recordOf({ fieldList, fieldsByName }: Message<object>): RecordType {
  const types = new Map<string, MergeType>();
  const constant = fieldList
    .filter(isConstant)
    .map(({ name, type }) => [name, type.kind === 'list' ? [] : {}] as const);
  return {
    kind: 'record',
    constant: new Map(constant),
    named(name) {
      const field = fieldsByName.get(name);
      if (field === undefined) return undefined;
      const type = types.get(name) ?? typeOfValue(field.type);
      types.set(name, type);
      return type;
    },
  };
}

function typeOfValue(type: ValueType): MergeType {
  switch (type.kind) {
    case 'message':
      return mergeTypeOf(type.message);
    case 'map':
      return type.atomic === true ? unit : { kind: 'record', named: () => undefined, others: typeOfValue(type.of) };
    case 'list':
      return typeOfList(type);
    default:
      return unit;
  }
}

function typeOfList({ listType, mapKeys = [], of }: ListType): MergeType {
  if (listType === 'set') return { kind: 'list', keys: [], keyDefaults: {}, of: typeOfValue(of) };
  if (listType !== 'map' || of.kind !== 'message') return unit;
  const keyDefaults = Object.fromEntries(mapKeys.map((key) => [key, keyDefault(of.message.fieldsByName.get(key))]));
  return { kind: 'list', keys: mapKeys, keyDefaults, of: typeOfValue(of) };
}

/** An item without a key gets the zero value, and stays a separate item until validation. */
function keyDefault(field: NamedField | undefined): unknown {
  return field?.default ?? (field?.type.kind === 'integer' ? 0 : '');
}

/** Parts that Kubernetes writes into every object of their kind, even where the schema lets a client leave them out. */
const alwaysPresentFields: ReadonlySet<string> = new Set([
  'metadata',
  'spec',
  'status',
  'template',
  'jobTemplate',
  'strategy',
  'updateStrategy',
  'resources',
  'loadBalancer',
  'nodeInfo',
  'daemonEndpoints',
  'state',
  'lastState',
]);

function isConstant({ name, presence, type }: NamedField): boolean {
  if (type.kind !== 'list' && (type.kind !== 'message' || type.message.atomic === true)) return false;
  return presence !== 'optional' || alwaysPresentFields.has(name);
}
