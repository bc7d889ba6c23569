import { resources } from '@berth/api';
import {
  type Restore,
  type RestoreClaim,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreSourceOf,
} from '@berth/api/backup';
import type { View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { type ClaimedVolume, claimedVolume } from '../volume-copy/claimed-volume.ts';
import { lockOf, requestOf } from './restore-member.ts';
import { annotateClaim, endRequest } from './restore-writes.ts';

const generateName = 'annotated-';

export function isFromAnnotations({ metadata }: Restore): boolean {
  return metadata.generateName === generateName;
}

/**
 * Creates Restores for what only annotations ask for: the first volume of a new claim, the request of an older client,
 * and a restore that an older leader began. `open` are the unfinished Restores of the namespace.
 */
export function requestWrites(namespace: string, open: readonly Restore[], view: View): readonly Write[] {
  const listed = new Set(open.flatMap(({ spec }) => spec.claims.map(({ name }) => name)));
  const waiting = view
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .filter((claim) => !listed.has(claim.metadata.name) && !isDeleting(claim))
    .flatMap((claim) => claimedVolume(claim, view) ?? [])
    .filter((own) => (lockOf(own) ?? requestOf(own)) !== undefined);
  const { invalid = [], requested = [], begun = [], empty = [] } = Object.groupBy(waiting, classify);
  const isReversible = ({ status }: Restore): boolean => (status?.phase ?? 'Staging') === 'Staging';
  // An older client annotates its claims one by one, and expects them to be replaced together.
  const earlier = open.filter(
    (each) => isFromAnnotations(each) && isReversible(each) && !isDeleting(each) && isReplacement(each),
  );
  const joined = new Map(earlier.flatMap(({ spec }) => spec.claims.map((each) => [each.name, each] as const)));
  // A pod must not start with one claim from the backup and another that is not locked yet.
  const mayFill = requested.length === 0 && !open.some((each) => isReversible(each) && isReplacement(each));
  const groups = [
    requested.length === 0 ? [] : [...joined.values(), ...requested.map(entryOf)],
    begun.map(entryOf),
    ...(mayFill ? empty.map((own) => [entryOf(own)]) : []),
  ];
  const error = `the annotation ${restoreFromAnnotation} is not valid: use "berth backup restore"`;
  return [
    ...invalid.flatMap((own) =>
      lockOf(own) === undefined ? endRequest(own, error) : annotateClaim(own, { [restoreErrorAnnotation]: error }),
    ),
    ...groups.filter(({ length }) => length > 0).map((claims) => creation(namespace, claims)),
  ];
}

function classify(own: ClaimedVolume): 'invalid' | 'requested' | 'begun' | 'empty' {
  const source = restoreSourceOf(entryOf(own).source);
  if (source === undefined) return 'invalid';
  if (lockOf(own) === undefined) return 'requested';
  return source.replaces === own.claim.metadata.uid ? 'begun' : 'empty';
}

function isReplacement({ spec }: Restore): boolean {
  return spec.claims.some(({ source }) => restoreSourceOf(source)?.replaces !== '');
}

function entryOf(own: ClaimedVolume): RestoreClaim {
  return { name: own.claim.metadata.name, source: lockOf(own) ?? requestOf(own) ?? '' };
}

function creation(namespace: string, claims: readonly RestoreClaim[]): Write {
  const { apiVersion, kind, resource } = resources.restores;
  const object = { apiVersion, kind, metadata: { namespace, generateName }, spec: { claims } };
  return { kind: 'create', resource, object };
}
