// `berth stack rollback --data --volume`: the part of the snapshots that the user has chosen.
import { posix } from 'node:path';
import type { PersistentVolumeClaim } from '@berth/api';
import { isPinClaim } from '@berth/api/backup';
import { projectPathsOf } from '@berth/api/internal';
import { volumeNameAnnotation } from '@berth/api/stack';
import { notPrepared, objectName } from '@berth/compose';
import type { RollbackData } from './rollback-snapshots.ts';
import type { StackContext } from './stack-context.ts';

/** A claim with data, or a directory of a node. */
interface Volume {
  /** The name of the claim, or the path on the node. */
  readonly id: string;
  /** The first is the one that the Compose file has. */
  readonly names: readonly string[];
}

/** `kept` names the other volumes. Without `wanted`, all are chosen. */
export function withChosenVolumes(
  { stack }: Pick<StackContext, 'stack'>,
  data: RollbackData,
  wanted: readonly string[] | undefined,
): { readonly chosen: RollbackData; readonly kept: string } {
  if (wanted === undefined) return { chosen: data, kept: '' };
  const all = volumesOf(data);
  const titles = (some: readonly Volume[]): string => some.map(({ names }) => names[0]).join(', ');
  const ids = wanted.map((name) => {
    const forms = name.includes('/') ? [relativeForm(name)] : [name, objectName(name), `./${name}`];
    const found = forms.flatMap((form) => all.filter(({ names }) => names.includes(form)))[0];
    if (found !== undefined) return found.id;
    throw notPrepared([
      `--volume: the snapshots of the stack ${stack} have no volume ${JSON.stringify(name)}; expected one of ${titles(all)}`,
    ]);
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
    kept: titles(all.filter(({ id }) => !ids.includes(id))),
  };
}

function volumesOf({ claims, group }: RollbackData): readonly Volume[] {
  const recorded = claims.flatMap(({ metadata }) => Object.entries(projectPathsOf(metadata) ?? {}));
  const directories = [...new Set(Object.values(group).flat())].map((id): Volume => {
    const keys = recorded.filter(([, { path }]) => path === id).map(([key]) => relativeForm(key));
    return { id, names: [...keys, id] };
  });
  return [...claims.filter((claim) => !isPinClaim(claim)).map(volumeOf), ...directories];
}

function volumeOf({ metadata }: PersistentVolumeClaim): Volume {
  const { annotations, name = '' } = metadata;
  const paths = Object.keys(projectPathsOf(metadata) ?? {}).map(relativeForm);
  const dockerName = annotations?.[volumeNameAnnotation];
  return { id: name, names: [...paths, name, ...(dockerName === undefined ? [] : [dockerName])] };
}

/** `./data/chat` for `data/chat/`. An absolute path stays absolute. */
function relativeForm(path: string): string {
  const normal = posix.normalize(path).replace(/(?<=.)\/$/, '');
  return /^(?:\/|\.\.?(?:\/|$))/.test(normal) ? normal : `./${normal}`;
}
