import { isFields } from '../meta/json-annotation.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { maskedPair } from './masked-values.ts';

/** One field that differs between two versions of an object. */
export interface FieldDifference {
  /** `spec.template.spec.containers[web].image`, `metadata.labels["example.com/tier"]`. */
  readonly field: string;
  /** The old value, shortened to one line. Absent if the field was not set. */
  readonly before?: string;
  readonly after?: string;
}

export interface ObjectDifference {
  /** Ordered from desired state to status. */
  readonly fields: readonly FieldDifference[];
  /** The number of additional fields that differ. */
  readonly more: number;
}

/** The maximum length of a displayed value. */
const displayedLengthMax = 60;

/** Fields that change on every write or duplicate other information. */
const ignoredFields = new Set([
  'kind',
  'apiVersion',
  'metadata.managedFields',
  'metadata.resourceVersion',
  'metadata.generation',
  'metadata.deletionGracePeriodSeconds',
  'metadata.uid',
  'metadata.annotations["kubectl.kubernetes.io/last-applied-configuration"]',
]);

/** Set when deletion is requested. The object remains until its finalizers and grace period are done. */
export const deletionTimestampField = 'metadata.deletionTimestamp';

/** The fields that identify list items, in order of preference. */
const identities = ['name', 'type', 'key', 'uid', 'ip', 'containerPort', 'port', 'mountPath'] as const;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Lists up to `fieldsMax` fields that differ between two versions of an object, for display. For the data of a Secret,
 * only sizes are reported, and the variables of a stack are masked. Either version may be absent.
 */
export function objectDifference(
  before: object | undefined,
  after: object | undefined,
  fieldsMax: number,
): ObjectDifference {
  const found: FieldDifference[] = [];
  const kind = (after ?? before ?? {}) as { readonly kind?: unknown };
  const show = kind.kind === 'Secret' ? secretText : shortText;
  compare('', ...maskedPair(before ?? {}, after ?? {}), (field, old, now) => {
    if (!ignoredFields.has(field) && !field.endsWith('.observedGeneration'))
      found.push(difference(field, old, now, show));
  });
  const significant = found.filter(
    ({ field }) => field === deletionTimestampField || !/(?:Time|Timestamp)$/.test(field),
  );
  const fields = (significant.length > 0 ? significant : found).toSorted((a, b) => rank(a.field) - rank(b.field));
  return { fields: fields.slice(0, fieldsMax), more: Math.max(0, fields.length - fieldsMax) };
}

type Show = (value: unknown, field: string) => string;

function difference(field: string, before: unknown, after: unknown, show: Show): FieldDifference {
  const lines = differingLine(before, after);
  const [oldText, newText] = lines.map((value) => (value === undefined ? undefined : show(value, field)));
  const [old, now] = oldText === newText && oldText?.endsWith('…') ? differingEnds(...lines) : lines;
  return {
    field,
    ...(old === undefined ? {} : { before: show(old, field) }),
    ...(now === undefined ? {} : { after: show(now, field) }),
  };
}

/** For multi-line strings, returns the first line that differs. */
function differingLine(before: unknown, after: unknown): readonly [unknown, unknown] {
  if (typeof before !== 'string' || typeof after !== 'string') return [before, after];
  if (!before.includes('\n') && !after.includes('\n')) return [before, after];
  const [old, now] = [before.split('\n'), after.split('\n')];
  const at = old.findIndex((line, index) => line !== now[index]);
  return at < 0 ? ['', now[old.length]] : [old[at], now[at] ?? ''];
}

/** For long values with the same start, returns their texts from shortly before the first difference. */
function differingEnds(before: unknown, after: unknown): readonly [string, string] {
  const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));
  const [old, now] = [textOf(before), textOf(after)];
  let at = 0;
  while (at < old.length && old[at] === now[at]) at++;
  const start = Math.max(0, at - displayedLengthMax / 2);
  return [`…${old.slice(start)}`, `…${now.slice(start)}`];
}

/** Calls `differs` for each leaf field that differs. */
function compare(
  field: string,
  before: unknown,
  after: unknown,
  differs: (field: string, before: unknown, after: unknown) => void,
): void {
  if (before === after || deepEqual(before, after)) return;
  if (Array.isArray(before ?? after) && Array.isArray(after ?? before)) {
    const items = itemsByIdentity((before ?? []) as readonly unknown[], (after ?? []) as readonly unknown[]);
    if (items === undefined) differs(field, before, after);
    for (const [name, [old, now]] of items ?? []) {
      // An added or removed item is reported as a whole. Other items are compared field by field.
      if (old === undefined || now === undefined) differs(`${field}[${name}]`, old, now);
      else compare(`${field}[${name}]`, old, now, differs);
    }
    return;
  }
  if (!isFields(before ?? after) || !isFields(after ?? before)) {
    differs(field, before, after);
    return;
  }
  const [old, now] = [(before ?? {}) as Fields, (after ?? {}) as Fields];
  for (const name of new Set([...Object.keys(old), ...Object.keys(now)]))
    compare(fieldBelow(field, name), old[name], now[name], differs);
}

function fieldBelow(field: string, name: string): string {
  if (!/^[\w-]+$/.test(name)) return `${field}[${JSON.stringify(name)}]`;
  return field === '' ? name : `${field}.${name}`;
}

/** Returns undefined if no field identifies the items. The lists are then compared as a whole. */
function itemsByIdentity(
  before: readonly unknown[],
  after: readonly unknown[],
): ReadonlyMap<string, readonly [unknown, unknown]> | undefined {
  for (const identity of identities) {
    const [old, now] = [before, after].map((items) => namedItems(items, identity));
    if (old === undefined || now === undefined) continue;
    const names = new Set([...old.keys(), ...now.keys()]);
    return new Map([...names].map((name) => [name, [old.get(name), now.get(name)]]));
  }
  return undefined;
}

function namedItems(items: readonly unknown[], identity: string): ReadonlyMap<string, unknown> | undefined {
  const named = new Map<string, unknown>();
  for (const item of items) {
    const name = isFields(item) ? item[identity] : undefined;
    if ((typeof name !== 'string' && typeof name !== 'number') || named.has(String(name))) return undefined;
    named.set(String(name), item);
  }
  return named;
}

/** Sort order: deletion, desired state, metadata, status. */
function rank(field: string): number {
  if (field === deletionTimestampField) return -1;
  if (field.startsWith('status')) return 2;
  return field.startsWith('metadata') ? 1 : 0;
}

function shortText(value: unknown): string {
  const text = typeof value === 'string' ? value : (conditionText(value) ?? JSON.stringify(value));
  return text.length <= displayedLengthMax ? text : `${text.slice(0, displayedLengthMax - 1)}…`;
}

/** Formats a condition as `False (Unschedulable)`. Its type is already part of the field path. */
function conditionText(value: unknown): string | undefined {
  if (!isFields(value) || typeof value['type'] !== 'string' || typeof value['status'] !== 'string') return undefined;
  return typeof value['reason'] === 'string' ? `${value['status']} (${value['reason']})` : value['status'];
}

/** Whether an annotation of a Secret repeats its values, as those of kubectl, kapp and similar tools do. */
export function repeatsSecret(name: string, value: unknown): boolean {
  return name.endsWith('/last-applied-configuration') || /"(?:data|stringData)"\s*:/.test(String(value));
}

function secretText(value: unknown, field: string): string {
  if (!/^(?:data|stringData)\b/.test(field) && !repeatsSecret(field, value)) return shortText(value);
  if (typeof value !== 'string') return '(secret)';
  if (!/^data\b/.test(field)) return `(${value.length} characters)`;
  const bytes = Math.floor((value.replace(/=+$/, '').length * 3) / 4);
  return bytes === 1 ? '(1 byte)' : `(${bytes} bytes)`;
}
