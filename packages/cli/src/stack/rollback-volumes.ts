// `berth stack rollback --data --volume`: the part of the snapshots that the user has chosen.

import { holdsData, type NamedVolume, namedVolumes, resolveVolume } from '@berth/api';
import { isPinClaim } from '@berth/api/backup';
import { notPrepared } from '@berth/stack';
import type { RollbackData } from './rollback-snapshots.ts';
import type { StackContext } from './stack-context.ts';

export function volumesOf({ claims, group }: RollbackData): readonly NamedVolume[] {
  return namedVolumes(claims, ({ metadata }) => group[metadata.name ?? ''] ?? []).filter(holdsData);
}

export function namesText(volumes: readonly NamedVolume[]): string {
  return volumes.map(({ shownName }) => shownName).join(', ');
}

/** `kept` names the other volumes. Without `wanted`, all are chosen. */
export function withChosenVolumes(
  { stack }: Pick<StackContext, 'stack'>,
  data: RollbackData,
  wanted: readonly string[] | undefined,
): { readonly chosen: RollbackData; readonly kept: string } {
  if (wanted === undefined) return { chosen: data, kept: '' };
  const all = volumesOf(data);
  const ids = wanted.map((name) => {
    const match = resolveVolume(name, all);
    if (match.kind === 'found') return match.volume.storedName;
    throw notPrepared([`--volume: the snapshots of the stack ${stack} have ${match.problem}`]);
  });
  const groups = data.claims.map((claim) => {
    const { name = '' } = claim.metadata;
    return { claim, name, paths: (data.group[name] ?? []).filter((path) => ids.includes(path)) };
  });
  // A directory is listed by the claims of all services that use it, so that they all stop.
  const own = groups.filter(({ claim, name, paths }) => (isPinClaim(claim) ? paths.length > 0 : ids.includes(name)));
  const group = Object.fromEntries(own.map(({ name, paths }) => [name, paths]));
  return {
    chosen: { ...data, claims: own.map(({ claim }) => claim), group },
    kept: namesText(all.filter(({ storedName }) => !ids.includes(storedName))),
  };
}
