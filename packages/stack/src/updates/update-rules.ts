// The pure decisions about the updates of a stack's images.

import { imageNamespace, isPinnedImage, parseImage, withDigest } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  deployedDigests,
  type ImageUpdate,
  type ImageWatch,
  type ImageWatchSpec,
  type ImageWatchStatus,
  windowStartMs,
} from '@berth/api/stack';
import { isIdle, objectName, templateOf } from '@berth/compose';
import type { Release } from '../records/release-records.ts';
import { workloadsOf } from '../records/release-results.ts';

/** A tag that the serving release pulls, and the digests with which it runs. */
export interface WatchedImage {
  readonly image: string;
  readonly digests: readonly string[];
  /** The workloads that run it. */
  readonly services: readonly string[];
}

/** Docker Hub counts a check as one pull. */
const checkIntervalMs = 86_400_000;
const firstRetryMs = 3_600_000;
/** Older rejected and deployed digests are forgotten. */
const rememberedMax = 50;

/** Built, loaded and pinned images have no tag that a registry could move. */
export function watchedImages(release: Release, { services = [] }: ImageWatchSpec): readonly WatchedImage[] {
  const uses = workloadsOf(release).flatMap((workload) => {
    const { metadata, spec } = templateOf(workload);
    return (isIdle(workload) ? [] : (spec?.containers ?? [])).map(({ image = '', name }) => {
      const recorded = deployedDigests(metadata, image);
      const digests = recorded.length > 0 ? recorded : [parseImage(release.images[image] ?? '').digest ?? []].flat();
      return {
        image,
        digests,
        service: workload.metadata.name ?? '',
        isChosen: services.map(objectName).includes(name),
      };
    });
  });
  const pulled = uses.filter(
    ({ digests, image }) => digests.length > 0 && !isPinnedImage(image) && imageNamespace(image) === undefined,
  );
  return [...Map.groupBy(pulled, ({ image }) => image)]
    .filter(([, own]) => services.length === 0 || own.some(({ isChosen }) => isChosen))
    .map(([image, own]) => ({
      image,
      digests: own.flatMap(({ digests }) => digests),
      services: own.map(({ service }) => service),
    }));
}

export function nextCheckMs({ spec, status = {} }: ImageWatch): number {
  const { checkedAt = '', checkId, failures = 0 } = status;
  if (spec.checkId !== checkId) return 0;
  if (spec.suspend === true) return Infinity;
  const delayMs = failures === 0 ? checkIntervalMs : Math.min(checkIntervalMs, firstRetryMs * 2 ** (failures - 1));
  return (parseTime(checkedAt) ?? -Infinity) + delayMs;
}

export const referenceOf = ({ digest, image }: Pick<ImageUpdate, 'digest' | 'image'>): string =>
  withDigest(image, digest);

const remembered = (all: readonly string[]): readonly string[] => [...new Set(all)].slice(-rememberedMax);

/** Only a pass ends a rejection. */
export function withUpdate(status: ImageWatchStatus, update: ImageUpdate): ImageWatchStatus {
  const { rejected = [], updates = [] } = status;
  const reference = referenceOf(update);
  return {
    ...status,
    updates: [...updates.filter(({ image }) => image !== update.image), update].toSorted((a, b) =>
      a.image.localeCompare(b.image),
    ),
    rejected:
      update.state === 'Failed'
        ? remembered([...rejected, reference])
        : rejected.filter((each) => update.state !== 'Passed' || each !== reference),
  };
}

/** Drops the updates that serve now, and those of images that are no longer watched. */
export function withServing(status: ImageWatchStatus, images: readonly WatchedImage[]): ImageWatchStatus {
  const { deployed = [], updates = [] } = status;
  const { open = [], serving = [] } = Object.groupBy(updates, ({ digest, image }) => {
    const own = images.find((each) => each.image === image);
    return own === undefined ? 'unused' : own.digests.includes(digest) ? 'serving' : 'open';
  });
  return { ...status, updates: open, deployed: remembered([...deployed, ...serving.map(referenceOf)]) };
}

interface Check {
  readonly watched: WatchedImage;
  /** What the tag names in the registry. */
  readonly digest: string;
  /** A user has asked for the check. */
  readonly isRequested: boolean;
  readonly now: string;
}

export function withCheck(status: ImageWatchStatus, { digest, isRequested, now, watched }: Check): ImageWatchStatus {
  const { deployed = [], rejected = [], updates = [] } = status;
  const { digests, image } = watched;
  const known = updates.find((each) => each.image === image);
  if (known?.state === 'Deploying') return status;
  if (digests.includes(digest)) return { ...status, updates: updates.filter((each) => each !== known) };
  const isRepeated = known?.state === 'Inconclusive' || (isRequested && known?.state === 'Failed');
  if (known?.digest === digest && !isRepeated) return status;
  const update = { image, digest, since: now };
  const reference = referenceOf(update);
  if (isRequested || ![...deployed, ...rejected].includes(reference))
    return withUpdate(
      { ...status, deployed: deployed.filter((each) => each !== reference) },
      { ...update, state: 'Found' },
    );
  const message = rejected.includes(reference) ? 'it has failed before' : 'it was deployed, and then rolled back';
  return withUpdate(status, { ...update, state: 'Failed', message });
}

/** The update to work on. One that has begun comes first, so that only one copy runs at a time. */
export function nextUpdate({ spec, status = {} }: ImageWatch, nowMs: number): ImageUpdate | undefined {
  const isOpen = spec.suspend !== true && spec.window !== undefined && windowStartMs(spec.window, nowMs) === nowMs;
  const states = ['Deploying', 'Rehearsing', 'Found', ...(isOpen ? ['Passed'] : [])];
  return states.flatMap((state) => status.updates?.find((each) => each.state === state) ?? [])[0];
}
