// The pure decisions about the updates of a stack's images.

import { deepEqual, imageNamespace, isPinnedImage, parseImage, withDigest } from '@berth/api';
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

export function contentsOf({ contents = [] }: ImageWatchStatus, reference: string): readonly string[] | undefined {
  return contents.find((each) => each.reference === reference)?.ids;
}

export function withContents(status: ImageWatchStatus, reference: string, ids: readonly string[]): ImageWatchStatus {
  const others = (status.contents ?? []).filter((each) => each.reference !== reference);
  return { ...status, contents: [...others, { reference, ids }].slice(-rememberedMax) };
}

/** The digest under which the watch knows the same image. An index also gets a new one for the build of another platform. */
export function knownDigest(status: ImageWatchStatus, { digests, image }: WatchedImage, digest: string): string {
  const { deployed = [], rejected = [], updates = [] } = status;
  const ids = contentsOf(status, withDigest(image, digest));
  const same = [
    ...digests.map((each) => withDigest(image, each)),
    ...updates.map(referenceOf),
    ...rejected,
    ...deployed,
  ].find(
    (each) => withDigest(each, undefined) === image && ids !== undefined && deepEqual(contentsOf(status, each), ids),
  );
  return parseImage(same ?? image).digest ?? digest;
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

/** The verdict of a rehearsal holds only for the release and the other new images of that time. */
export function withRetries(status: ImageWatchStatus, serving: number | undefined, now: string): ImageWatchStatus {
  const { updates = [] } = status;
  const hasNew = updates.some(({ state }) => state === 'Found');
  return updates
    .filter(({ release, state }) => state === 'Failed' && release !== undefined && (hasNew || release !== serving))
    .reduce((all, { digest, image }) => withUpdate(all, { image, digest, since: now, state: 'Found' }), status);
}

const inState = ({ updates = [] }: ImageWatchStatus, wanted: ImageUpdate['state']): readonly ImageUpdate[] =>
  updates.filter(({ state }) => state === wanted);

/** The updates to work on together. Those that have begun come first, so that only one copy runs at a time. */
export function nextUpdates({ spec, status = {} }: ImageWatch, nowMs: number): readonly ImageUpdate[] {
  const isOpen = spec.suspend !== true && spec.window !== undefined && windowStartMs(spec.window, nowMs) === nowMs;
  const found = inState(status, 'Found');
  const groups = [
    inState(status, 'Deploying'),
    inState(status, 'Rehearsing'),
    found.every(({ separate }) => separate) ? found.slice(0, 1) : found,
    isOpen ? inState(status, 'Passed') : [],
  ];
  return groups.find(({ length }) => length > 0) ?? [];
}

/** Those that have passed are deployed together with these, so they are part of their rehearsal. */
export function withPassed({ updates = [] }: ImageWatchStatus, own: readonly ImageUpdate[]): readonly ImageUpdate[] {
  return updates.filter((each) => own.includes(each) || each.state === 'Passed');
}

/** Whether one rehearsal has passed with exactly these images, beside the release that serves now. */
export function havePassed(updates: readonly ImageUpdate[], serving: number, templates: string): boolean {
  return updates.every((each) => each.state === 'Passed' && each.release === serving && each.templates === templates);
}

export interface UpdateChange extends Omit<ImageUpdate, 'digest' | 'image' | 'since'> {
  /** One of the images may be the cause of this verdict. */
  readonly separates?: boolean;
}

/** A failure of several images is no verdict on any of them. */
export function withChange(
  status: ImageWatchStatus,
  own: readonly ImageUpdate[],
  { separates, ...change }: UpdateChange,
  since: string,
): ImageWatchStatus {
  // A check may have replaced one of the images during their rehearsal.
  const hasOthers = own.length > 1 || inState(status, 'Found').some((each) => !each.separate && !own.includes(each));
  const fields = separates && hasOthers ? ({ state: 'Found', separate: true } as const) : change;
  return (change.state === 'Passed' ? withPassed(status, own) : own).reduce(
    (all, { digest, image }) => withUpdate(all, { image, digest, since, ...fields }),
    status,
  );
}
