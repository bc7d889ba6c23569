import { type ImageInspection, imageNamespace, imageTag, isPinnedImage, parseImage, withDigest } from '@berth/api';
import { deployedDigests } from '@berth/api/stack';
import { templateOf, type Workload, withContainers } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import type { Release } from '../records/release-records.ts';
import { askedNodesMax } from './image-inspection.ts';
import { notPrepared } from './plan-checks.ts';
import type { PlanOptions } from './stack-plan.ts';

interface ImageRequest extends Pick<PlanOptions, 'nodes' | 'program'>, Pick<ImageInspection, 'pullSecrets'> {
  readonly target: Pick<Release, 'images' | 'number'>;
  readonly live: LiveService | undefined;
}

/**
 * The workload with the digest of each image whose tag may have moved since the release. Other names stay, so that the
 * pods which still run the release are kept. Throws if a tag has moved and no registry has the earlier image.
 */
export async function withRecordedImages(
  { terminal }: Pick<DeployContext, 'terminal'>,
  workload: Workload,
  { live, nodes, program, pullSecrets, target }: ImageRequest,
): Promise<Workload> {
  const pinned = new Map<string, string>();
  const statuses = (live?.pods ?? []).flatMap(({ status }) => status?.containerStatuses ?? []);
  for (const { image = '', imagePullPolicy, name } of templateOf(workload).spec?.containers ?? []) {
    const id = target.images[image] ?? '';
    const isRunning = statuses.some((each) => each.name === name && each.imageID === id);
    if (isPinnedImage(image) || (isRunning && hasSameTemplate(workload, live?.workload))) continue;
    if (id === '') {
      const isRecorded = deployedDigests(templateOf(workload).metadata, image).length > 0;
      if (!isRecorded && (imagePullPolicy === 'Always' || imageTag(image) === 'latest'))
        terminal.error(
          `Warning: ${name}: release ${target.number} has no digest of ${image}, so it gets the image that has this tag now`,
        );
      continue;
    }
    const asked = nodes.filter(({ ready }) => ready).slice(0, askedNodesMax);
    const answers = await Promise.all(
      asked.map((node) =>
        program.inspectImage(node.name, { name: image, pull: 'never', pullSecrets }).catch(() => undefined),
      ),
    );
    const matches = answers.flatMap((each) => (each ? [each.id, ...each.digests].some((own) => id.endsWith(own)) : []));
    const digest = imageNamespace(image) === undefined ? parseImage(id).digest : undefined;
    const mayHaveMoved = imagePullPolicy === 'Always' || matches.length === 0 || matches.includes(false);
    if (digest !== undefined && mayHaveMoved) pinned.set(name, withDigest(image, digest));
    // The ID of one image differs between Docker's image stores, so one node with the recorded ID is enough.
    else if (matches.length > 0 && !matches.includes(true)) {
      // Up to 0.4.0, a service that named a built image in another spelling ran it by its tag.
      const built = Object.keys(target.images).find((each) => imageNamespace(each) && target.images[each] === id);
      if (built !== undefined && built !== image) pinned.set(name, built);
      else
        throw notPrepared([
          `${name}: release ${target.number} ran ${image} with the ID ${id}, but this tag now names another image, and no registry has the earlier one. Give the earlier image this tag, and send it with \`berth image load\``,
        ]);
    }
  }
  return withContainers(workload, (each) => ({ ...each, image: pinned.get(each.name) ?? each.image ?? '' }));
}
