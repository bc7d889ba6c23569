import { readFileSync } from 'node:fs';
import { type Kind, kinds } from '@berth/api';

export interface Recorded<In, Out> {
  readonly name: string;
  readonly in: In;
  readonly out: Out;
}

/** The results recorded from Kubernetes' own libraries in one fixture file. */
export function recorded<In, Out>(sort: string): readonly Recorded<In, Out>[] {
  const file = new URL(`../../../packages/api/test/fixtures/${sort}.json`, import.meta.url);
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly cases: readonly Recorded<In, Out>[] }).cases;
}

export function kindOf({ apiVersion, kind }: { readonly apiVersion?: unknown; readonly kind?: unknown }): Kind {
  const found = kinds.find((each) => each.apiVersion === apiVersion && each.kind === kind);
  if (found === undefined) throw new Error(`no kind ${apiVersion} ${kind}`);
  return found;
}

/** Drops nulls and empty values, which Go's types write for absent fields. */
export function filled(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(filled);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, inner]) => [name, name === 'fieldsV1' ? inner : filled(inner)]);
  return Object.fromEntries(fields.filter(([, inner]) => !isEmpty(inner)));
}

function isEmpty(value: unknown): boolean {
  return (
    value === null || value === '' || value === 0 || (typeof value === 'object' && Object.keys(value).length === 0)
  );
}
