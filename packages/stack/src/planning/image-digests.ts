// A pod template records which images the deploy found, so that later pods run the same ones.
import { deepEqual, type PodTemplateSpec, withDigest } from '@berth/api';
import { deployedDigests, imageIdAnnotation } from '@berth/api/stack';
import { templateOf, type Workload, withPodAnnotations } from '@berth/compose';
import type { LiveService } from '../cluster/stack-view.ts';
import type { ImageInspections } from './image-inspection.ts';

/** The deployed template that names the images of `workload`. After a failed update, it may be the one that serves. */
export function templateWithSameImages(workload: Workload, live: LiveService | undefined): PodTemplateSpec | undefined {
  const imagesOf = ({ spec }: PodTemplateSpec) => spec?.containers.map(({ image }) => image);
  return [live && templateOf(live.workload), live?.serving?.template].find(
    (each) => each !== undefined && deepEqual(imagesOf(each), imagesOf(templateOf(workload))),
  );
}

/** The record changes only with an image, so a template of 0.4.0 stays without one until then. */
export function withFoundImages(
  workload: Workload,
  live: LiveService | undefined,
  { digests, newer }: Pick<ImageInspections, 'digests' | 'newer'>,
): Workload {
  const { name = '' } = workload.metadata;
  const deployed = templateWithSameImages(workload, live)?.metadata;
  const images = (templateOf(workload).spec?.containers ?? []).map(({ image = '' }) => {
    const [recorded, found] = [deployedDigests(deployed, image), digests.get(name)?.get(image)];
    const isSame = found === undefined || found.some((digest) => recorded.includes(digest));
    return {
      hasMoved: recorded.length > 0 && !isSame,
      entries: (isSame ? recorded : found).map((each) => withDigest(image, each)),
    };
  });
  const id = newer.get(name);
  const isUnchanged = deployed !== undefined && id === undefined && !images.some(({ hasMoved }) => hasMoved);
  const record = isUnchanged
    ? deployed.annotations?.[imageIdAnnotation]
    : [...new Set(images.flatMap(({ entries }) => entries)), ...(id === undefined ? [] : [id])].join(',');
  return withPodAnnotations(workload, record ? { [imageIdAnnotation]: record } : {});
}
