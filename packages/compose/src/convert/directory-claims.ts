import {
  type CopyWriter,
  convertedFromAnnotation,
  copiedFilesAnnotation,
  copyWritersAnnotation,
  pathLabel,
  pendingConversion,
} from '@berth/api/internal';
import { originText } from '../document/problems.ts';
import { pathBelow, resolvePath } from '../syntax/file-path.ts';
import { shellWord } from '../syntax/shell-words.ts';
import { deployedSeed } from './anonymous-volumes.ts';
import { isBound } from './cluster-facts.ts';
import { compareCopy, copyRecord, type FileChange } from './copied-files.ts';
import type { BindMount } from './declared-mounts.ts';
import { nameFor, namesText, seedOf } from './local-files.ts';
import { type Conversion, imageName, present } from './object-parts.ts';
import type { ClaimPlace } from './path-places.ts';
import { localPath, projectPath, type ServiceMount } from './project-paths.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';
import { claimOf, defaultClaimBytes } from './volume-sources.ts';
import { isServer, restartsAlways } from './workloads.ts';

interface DirectoryClaim {
  readonly claimName: string;
  readonly root: string;
  /** The writable mounts of the claim. */
  readonly writers: readonly ServiceMount[];
}

/** The claim for the local directory `root`, which is filled from it once. */
export function directoryClaim(mount: BindMount, { from, root }: ClaimPlace, storage: StackStorage): ResolvedMount {
  const { conversion, places } = storage;
  const { cluster, files } = conversion;
  const claimName = nameFor('dir', root, conversion);
  const existing = cluster?.claims.get(claimName);
  const convertedFrom =
    from === undefined ? existing?.metadata.annotations?.[convertedFromAnnotation] : pendingConversion;
  const isCopied =
    from === undefined &&
    cluster !== undefined &&
    !isBound(existing) &&
    (files.list(localPath(root, conversion)) ?? []).length > 0;
  const deployed = deployedSeed(claimName, storage);
  const seed = isCopied ? seedOf(claimName, root, deployed, conversion) : deployed;
  if (isCopied && seed !== undefined)
    storage.copies.set(seed.image, { path: root, image: seed.image, origin: originText(mount.at) });
  if (!storage.claims.has(claimName)) {
    const writers = places.mounts.filter((each) => {
      const place = places.placeOf(each);
      return !each.readOnly && place.type === 'claim' && place.root === root;
    });
    const own = { claimName, root, writers };
    const { changes, record } =
      from !== undefined
        ? { record: 'off', changes: undefined }
        : existing === undefined || isCopied
          ? { record: cluster && copyRecord(root, conversion), changes: undefined }
          : compareCopy(root, existing, seed, conversion);
    if (changes !== undefined) conversion.problems.warn((writers[0] ?? mount).at, changeText(own, changes, conversion));
    if (existing === undefined) warnOfInnerClaims(mount, own, storage);
    const annotations = present({
      [copiedFilesAnnotation]: record,
      [convertedFromAnnotation]: convertedFrom,
      [copyWritersAnnotation]: isCopied
        ? JSON.stringify(writers.map((each) => writerOf(each, root, conversion)))
        : existing?.metadata.annotations?.[copyWritersAnnotation],
    });
    const label = pathLabel(projectPath(root, conversion));
    // The data needs room to grow, because a volume that has outgrown its claim gets no standby copy.
    const neededBytes = 2 ** 30 * Math.ceil((2 * (cluster?.convertiblePaths?.get(from ?? '') ?? 0)) / 2 ** 30);
    const bytes = neededBytes > defaultClaimBytes ? neededBytes : undefined;
    storage.claims.set(claimName, claimOf(claimName, conversion, { annotations, bytes, label }));
    if (from !== undefined) storage.conversions.push({ claimName, path: from });
  }
  const subPath = pathBelow(root, mount.path) || undefined;
  return { hint: 'dir', source: { persistentVolumeClaim: { claimName } }, subPath, seed };
}

/** The first pod fills the claim, and it may belong to a service that only reads it or runs as root. */
function writerOf({ path, service: name }: ServiceMount, root: string, conversion: Conversion): CopyWriter {
  const fields = conversion.project.services.get(name);
  const image = fields === undefined ? '' : imageName({ name, fields }, conversion);
  const hasOverride = (key: string): boolean =>
    fields?.texts(key).some(({ text }) => /^(?:CAP_)?(?:ALL|DAC_OVERRIDE)$/i.test(text)) === true;
  const lacksOverride = hasOverride('cap_drop') && !hasOverride('cap_add') && fields?.flag('privileged') !== true;
  return present({
    lacksOverride: lacksOverride || undefined,
    image: conversion.cluster?.references?.get(image) ?? image,
    user: fields?.text('user') || undefined,
    subPath: pathBelow(root, path) || undefined,
  });
}

function changeText(claim: DirectoryClaim, changes: readonly FileChange[], conversion: Conversion): string {
  const { root, writers } = claim;
  const { namespace, stack } = conversion;
  const shown = (name: string): string => localPath(resolvePath(root, name), conversion).replace(/^(?![/.])/, './');
  const names = changes.map(({ change, name }) => `${shown(name)}${/(?:^|\/)$/.test(name) ? '/' : ''} (${change})`);
  // `cp` needs a running container.
  const rank = ({ service }: ServiceMount): number => {
    const fields = conversion.project.services.get(service);
    return fields !== undefined && (restartsAlways(fields) || isServer(fields)) ? 0 : 1;
  };
  const targets = writers.toSorted((one, other) => rank(one) - rank(other));
  const [command] = changes.flatMap(({ change, name }) =>
    targets.flatMap(({ path, service, target }) => {
      const rest =
        change === 'removed' || /(?:^|\/)$/.test(name) ? undefined : pathBelow(path, resolvePath(root, name));
      if (rest === undefined) return [];
      const ends = [shown(name), `${service}:${resolvePath(target, rest)}`].map(shellWord).join(' ');
      return `berth stack cp ${stack} ${ends}${namespace === stack ? '' : ` -n ${namespace}`}`;
    }),
  );
  return [
    `the files in ${shown('')} have changed since they were copied to the cluster, and the changes are not deployed${names.length > 0 ? `: ${namesText(names)}` : ''}.`,
    command === undefined
      ? `If the services only read these files, add \`:ro\` to each mount of them`
      : `If the services only read these files, add \`:ro\` to each mount of them; otherwise copy each file, as with "${command}"`,
  ].join(' ');
}

/** A directory that is in a claim stays there when the file gets a mount of its parent. */
function warnOfInnerClaims({ at }: BindMount, { root }: DirectoryClaim, { conversion, places }: StackStorage): void {
  for (const mount of places.mounts) {
    const place = places.placeOf(mount);
    if (place.type !== 'claim' || !pathBelow(root, place.root)) continue;
    const [inner, outer] = [place.root, root].map((each) => localPath(each, conversion));
    const claim = nameFor('dir', place.root, conversion);
    conversion.problems.warnOfDanger(
      at,
      `the data of ${inner} stays in the claim ${claim}, so a mount of ${outer} does not show it. Give each service that needs it a mount of ${inner} too`,
    );
  }
}
