import { pathLabel } from '@berth/api';
import {
  type CopyWriter,
  convertedFromAnnotation,
  copiedFilesAnnotation,
  copyWritersAnnotation,
  pendingConversion,
} from '@berth/api/stack';
import { originText } from '../document/problems.ts';
import { pathBelow } from '../syntax/file-path.ts';
import { deployedSeed } from './anonymous-volumes.ts';
import { isBound } from './cluster-facts.ts';
import type { BindMount } from './declared-mounts.ts';
import { nameFor, seedOf } from './local-files.ts';
import { type Conversion, imageName, present } from './object-parts.ts';
import type { ClaimPlace } from './path-places.ts';
import { localPath, projectPath, type ServiceMount } from './project-paths.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';
import { claimOf, defaultClaimBytes } from './volume-sources.ts';

/** The claim for the local directory `root`, which is filled from it once. Later deploys deliver its project files. */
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
    if (existing === undefined) warnOfInnerClaims(mount, root, storage);
    const annotations = present({
      // An earlier record stays until it has served as the base of a delivery.
      [copiedFilesAnnotation]: cluster?.lacksFileDelivery
        ? (existing?.metadata.annotations?.[copiedFilesAnnotation] ?? 'off')
        : cluster && 'off',
      [convertedFromAnnotation]: convertedFrom,
      [copyWritersAnnotation]: isCopied
        ? JSON.stringify(writers.map((each) => writerOf(each, root, conversion)))
        : existing?.metadata.annotations?.[copyWritersAnnotation],
    });
    const label = pathLabel(projectPath(root, conversion));
    // The data needs room to grow, because a disk with project quotas enforces the size.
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

/** A directory that is in a claim stays there when the file gets a mount of its parent. */
function warnOfInnerClaims({ at }: BindMount, root: string, { conversion, places }: StackStorage): void {
  for (const mount of places.mounts) {
    const place = places.placeOf(mount);
    if (place.type !== 'claim' || !pathBelow(root, place.root)) continue;
    const [inner, outer] = [place.root, root].map((each) => localPath(each, conversion));
    const claim = nameFor('dir', place.root, conversion);
    conversion.problems.warnOfDanger(
      at,
      `hidden-data:${claim}`,
      `the data of ${inner} stays in the claim ${claim}, so a mount of ${outer} does not show it. Give each service that needs it a mount of ${inner} too`,
    );
  }
}
