import { readFileSync } from 'node:fs';
import { applyJsonPatch, applyMergePatch } from '@berth/api';

export type Json = Readonly<Record<string, unknown>>;
export type Verb = 'create' | 'update' | 'status';

/** A valid object that uses many fields. Its `status` is what status updates start from. */
export interface Seed extends Partial<Readonly<Record<Verb, readonly Json[]>>> {
  readonly name: string;
  readonly object: Json & { readonly apiVersion: string; readonly kind: string; readonly metadata: Json };
  /** The status is stored before the updates are sent. */
  readonly afterStatus?: true;
  /** The object is only created, as it is. */
  readonly unchanged?: true;
}

/** One JSON patch operation, or a merge patch. The empty merge patch stands for the seed itself. */
export type Change = readonly ['add' | 'replace' | 'merge', string, unknown] | readonly ['remove', string];
export const noChange: Change = ['merge', '', {}];

/** A server's response, without the values that differ between any two servers. */
export interface Answer {
  readonly code: number;
  /** The field paths of a rejection, sorted. */
  readonly fields?: readonly string[];
  /** The scalars of the object by path. In a recording: only those that differ from the unchanged seed, `null` for absent. */
  readonly values?: Json;
  readonly warnings?: number;
  /** The error message or warnings, for display only. Never compared. */
  readonly text?: string;
}

/** One line of a recording. The first case is `noChange`. */
export interface Series {
  readonly seed: string;
  readonly verb: Verb;
  readonly cases: readonly (readonly [Change, Answer])[];
}

export const seedsFile: URL = new URL('../fixtures/kubernetes-seeds.jsonl', import.meta.url);
export const answersFile: URL = new URL('../fixtures/kubernetes-answers.jsonl', import.meta.url);

export function readLines<T>(file: URL | string): readonly T[] {
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  return lines.map((line) => JSON.parse(line) as T);
}

/** Seeds refer to their own namespace by this word. */
export function inNamespace<T>(value: T, namespace: string): T {
  return JSON.parse(JSON.stringify(value).replaceAll('"NAMESPACE"', JSON.stringify(namespace))) as T;
}

export function patchOf([op, path, value]: Change): { readonly type: 'json' | 'merge'; readonly value: unknown } {
  return op === 'merge' ? { type: 'merge', value } : { type: 'json', value: [{ op, path, value }] };
}

export function changed(object: Json, change: Change): Json {
  const { type, value } = patchOf(change);
  return (type === 'merge' ? applyMergePatch(object, value) : applyJsonPatch(object, value)) as Json;
}

/** The patch that a case sends to `/status`: it replaces the whole status. */
export function statusPatch({ status }: Json, change: Change): { readonly type: 'json'; readonly value: unknown } {
  const value = changed({ status }, change)['status'] ?? {};
  return { type: 'json', value: [{ op: 'add', path: '/status', value }] };
}

export function acceptance(verb: Verb, object: Json, namespace: string, warnings: readonly string[]): Answer {
  const { status, ...rest } = object;
  const values: Record<string, unknown> = {};
  flatten({ create: object, update: rest, status: { status } }[verb], '', values);
  const ports = new Map<unknown, string>();
  for (const [path, value] of Object.entries(values).sort(([left], [right]) => (left < right ? -1 : 1))) {
    if (typeof value === 'string') values[path] = withoutRandomParts(value, namespace);
    // Numbered, so that the answer still shows which of the allocated ports are equal.
    else if (/nodePort$/i.test(path) && Number(value) > 30_020)
      values[path] = ports.get(value) ?? ports.set(value, `PORT${ports.size}`).get(value);
  }
  if (values['metadata.generateName'] !== undefined) delete values['metadata.name'];
  const distinct = [...new Set(warnings)];
  return { code: 200, values, ...(distinct.length > 0 && { warnings: distinct.length, text: distinct.join(' | ') }) };
}

export function rejection(code: number, status: Json): Answer {
  const { causes = [] } = (status['details'] ?? {}) as { readonly causes?: readonly { readonly field?: string }[] };
  const fields = [...new Set(causes.map(({ field = '' }) => field))].sort();
  return { code, fields, text: String(status['message']) };
}

/** The entries of `values` that differ from `base`; `null` for those that it lacks. */
export function valueChanges(base: Json, values: Json): Json {
  const paths = Object.keys({ ...base, ...values }).filter((path) => base[path] !== values[path]);
  return Object.fromEntries(paths.map((path) => [path, values[path] ?? null]));
}

function flatten(value: unknown, path: string, into: Record<string, unknown>): void {
  if (value === null || value === undefined || /\.(?:resourceVersion|managedFields)$|berth\.dev/.test(path)) return;
  if (typeof value !== 'object') into[path] = value;
  else if (Array.isArray(value))
    for (const [index, item] of value.filter((each) => !isDefaultToleration(each)).entries())
      flatten(item, `${path}[${index}]`, into);
  else for (const [key, item] of Object.entries(value)) flatten(item, path === '' ? key : `${path}.${key}`, into);
}

/** Kubernetes adds two to every pod and Berth none, which is a documented difference. */
function isDefaultToleration(item: Json | null): boolean {
  return item?.['tolerationSeconds'] === 300 && /^node\.kubernetes\.io\//.test(String(item['key']));
}

function withoutRandomParts(text: string, namespace: string): string {
  return text
    .replaceAll(namespace, 'NAMESPACE')
    .replace(/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'UID')
    .replace(/^\d{4}-\d\d-\d\dT.*Z$/, (time) => (time > '2024' ? 'TIME' : time))
    .replace(/kube-api-access-\w{5}/, 'kube-api-access')
    .replace(/^10\.96\.(?!0\.77)\d+\.\d+$/, 'ADDRESS');
}
