import { resources, sameValue } from '@berth/api';
import type { View, Write } from './controller.ts';
import { compareText } from './object-key.ts';

/** Who holds what, as the data of a ConfigMap in `kube-system`. A value is a namespace, or starts with one and `/`. */
export type ClaimRecord = Readonly<Record<string, string>>;

export type Claim = readonly [key: string, holder: string];

/** A ConfigMap holds 1 MiB. */
const recordBytesMax = 900_000;

/** If the claims do not fit, the namespaces with the most lose entries, so that none can keep another's from being stored. */
export function claimRecord(claims: readonly Claim[]): ClaimRecord {
  if (bytesOf(claims) <= recordBytesMax) return recordOf(claims);
  const groups = [...Map.groupBy(claims, ([, holder]) => holder.split('/')[0] ?? '')]
    .map(([namespace, own]) => ({ namespace, own, bytes: bytesOf(own) }))
    .sort((left, right) => left.bytes - right.bytes || compareText(left.namespace, right.namespace));
  const kept: Claim[] = [];
  let bytesLeft = recordBytesMax;
  for (const [at, { own }] of groups.entries()) {
    const reservedBytes = bytesLeft - bytesLeft / (groups.length - at);
    for (const claim of own.sort(([left], [right]) => compareText(left, right))) {
      if (bytesLeft - bytesOf([claim]) < reservedBytes) break;
      bytesLeft -= bytesOf([claim]);
      kept.push(claim);
    }
  }
  return recordOf(kept);
}

/** With thousands of keys, `Object.fromEntries` takes eight times as long as an object that begins as a dictionary. */
function recordOf(claims: readonly Claim[]): ClaimRecord {
  const record: Record<string, string> = Object.create(null);
  for (const [key, holder] of claims) record[key] = holder;
  return Object.setPrototypeOf(record, Object.prototype);
}

/** With the punctuation of JSON, and the second copy of each key in `managedFields`. */
function bytesOf(claims: readonly Claim[]): number {
  return claims.reduce((sum, [key, holder]) => sum + 2 * key.length + holder.length + 14, 0);
}

export function claimWrites(view: Pick<View, 'of'>, name: string, data: ClaimRecord): readonly Write[] {
  const { apiVersion, kind, resource } = resources.configMaps;
  const stored = view.of(resources.configMaps).get(`kube-system/${name}`);
  if (sameValue(stored?.data ?? {}, data)) return [];
  if (stored !== undefined) return [{ kind: 'update', resource, object: { ...stored, ...{ data } } }];
  const object = { apiVersion, kind, metadata: { namespace: 'kube-system', name }, data };
  return [{ kind: 'create', resource, object }];
}
