import { createHash } from 'node:crypto';
import type { Change, Json, Series } from './recording.ts';

/** The part of an OpenAPI schema that decides which values are tried. */
export interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
  readonly 'x-kubernetes-group-version-kind'?: readonly { readonly kind: string }[];
}

const texts = ['', 'other', 'UPPER', 'a b', 'a_b.c', '../x', '/x', '1', 'x'.repeat(64)];
const addresses = ['', 'other', '010.0.0.1', '127.0.0.1', '2001:db8::1', '10.0.0.1/8', '2001:db8::/64'];
const numbers = [-1, 0, 2, 70_000, 2_147_483_647];
const quantities = ['0', '-1', '1500m', '0.0001', '1e3', '8Ei'];
const portsAndPercentages = [-1, 0, 1, 70_000, '0%', '100%', '150%', '80', 'name', ''];
const setByServer =
  /^\/(?:apiVersion|kind|metadata\/(?:namespace|managedFields|resourceVersion|uid|selfLink|creationTimestamp))$/;

/** Single changes of a value: each field removed or given other values, and each further field of its schema added. */
export function* mutations(
  value: unknown,
  reference: Schema | undefined,
  schemas: Readonly<Record<string, Schema>>,
  path = '',
): Generator<Change> {
  if (setByServer.test(path)) return;
  const name = (reference?.$ref ?? reference?.allOf?.[0]?.$ref)?.split('/').at(-1) ?? '';
  const schema = schemas[name] ?? reference ?? {};
  if (path !== '' && value !== undefined) yield ['remove', path];
  const replacements = replacementsOf(value, name, schema);
  if (replacements !== undefined) {
    for (const other of replacements) if (other !== value) yield [value === undefined ? 'add' : 'replace', path, other];
  } else if (Array.isArray(value)) {
    if (value.length > 0) yield ['add', `${path}/-`, value[0]];
    for (const [index, item] of value.entries()) yield* mutations(item, schema.items, schemas, `${path}/${index}`);
  } else if (schema.additionalProperties !== undefined) {
    const [key, item] = Object.entries(value as Json)[0] ?? [];
    if (key === undefined) return;
    for (const other of ['other', 'a b', 'example.com~1other']) yield ['add', `${path}/${other}`, item];
    yield* mutations(item, schema.additionalProperties, schemas, `${path}/${key.replaceAll('/', '~1')}`);
  } else {
    const fields = value as Json;
    for (const [key, part] of Object.entries(schema.properties ?? {}))
      if (fields[key] !== undefined || isWorthAdding(path, fields, key))
        yield* mutations(fields[key], part, schemas, `${path}/${key}`);
  }
}

/** Undefined for lists and objects that are present: their parts are changed instead. */
function replacementsOf(value: unknown, name: string, schema: Schema): readonly unknown[] | undefined {
  const isAbsent = value === undefined;
  if (name.endsWith('Time')) return [`2021-01-01T00:00:00${name.endsWith('MicroTime') ? '.000000' : ''}Z`];
  if (name.endsWith('Quantity')) return quantities;
  if (name.endsWith('IntOrString')) return portsAndPercentages;
  if (schema.enum !== undefined) return [...schema.enum, '', 'Other'];
  if (schema.type === 'boolean') return [true, false];
  if (schema.type === 'integer') return isAbsent ? [-1, 0, 2] : numbers;
  if (schema.type === 'string' && isAbsent) return ['other', 'A b', ''];
  if (schema.type === 'string') return /^\d+\.\d+\.\d+\.\d+/.test(String(value)) ? addresses : texts;
  if (!isAbsent) return undefined;
  if (schema.type === 'array') return schema.items?.type === 'string' ? [['other'], ['']] : [[{}]];
  return [schema.additionalProperties === undefined ? {} : { other: '1' }];
}

/** Pod templates and metadata are varied in full only once: by the pods, and by the seeds that have finalizers. */
function isWorthAdding(path: string, fields: Json, key: string): boolean {
  if (/\/template\/spec(?:\/|$)/.test(path))
    return /^(?:restartPolicy|activeDeadlineSeconds|ephemeralContainers|nodeName|hostname)$/.test(key);
  return !path.endsWith('/metadata') || fields['finalizers'] !== undefined;
}

/**
 * Keeps the cases that the seeds spell out, the first case of each kind with each outcome (the rejected fields, or the
 * values that the server filled in), and every 40th of the others. `seen` collects the outcomes.
 */
export function sampleOf({ cases, ...series }: Series, seen: Set<string>): Series {
  const kept = cases.filter(([change, { code, fields, values = {}, warnings }]) => {
    if (change[0] === 'merge') return true;
    const paths = Object.keys(values);
    // Skip removed lists and objects: their many absent values add size but little information.
    if (paths.length > 4) return false;
    // An update mostly repeats the errors of a creation, and adds that the specification is immutable.
    const rejected = fields?.filter((field) => !/^spec(?:\.template|\.persistentvolumesource)?$/.test(field));
    const outcome = JSON.stringify([
      series.seed.split('/')[0],
      code,
      rejected,
      warnings,
      paths.length > 1 && paths,
    ]).replace(/\[\d+\]/g, '');
    const isNew = !seen.has(outcome);
    seen.add(outcome);
    return (
      isNew ||
      createHash('sha256')
        .update(JSON.stringify([series, change]))
        .digest()
        .readUInt16BE() %
        40 ===
        0
    );
  });
  return { ...series, cases: kept.map(([change, { text: _, ...answer }]) => [change, answer]) };
}
