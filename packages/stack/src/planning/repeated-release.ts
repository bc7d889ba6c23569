// Plans the serving release again, without its Compose files: with a new image, or on other data.

import { type ImageNode, isStopped, nodeImages, withDigest } from '@berth/api';
import { imageIdAnnotation } from '@berth/api/stack';
import { isIdle, templateOf, type Workload, withPodAnnotations } from '@berth/compose';
import type { DeployContext, DeployingProgram } from '../cluster/deploy-context.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { liveServices } from '../cluster/stack-view.ts';
import { isWorkload } from '../records/release-content.ts';
import { stackReleases } from '../records/release-history.ts';
import type { Release, ReleaseDetails } from '../records/release-records.ts';
import { isDeployed, workloadsOf } from '../records/release-results.ts';
import { planOfRelease } from './rollback-plan.ts';
import type { PlanOptions, StackPlan } from './stack-plan.ts';

export interface Variation {
  /** Such a one-off service runs again. */
  runsAgain(workload: Workload): boolean;
  /** As `TAG@DIGEST`. */
  readonly updates?: readonly string[];
  readonly withData?: boolean;
}

/** What a deploy without a checkout needs of the nodes, with the rights of the context's user. */
export async function nodeAccess({
  client,
  namespace,
}: DeployContext): Promise<Pick<PlanOptions, 'nodes' | 'program'>> {
  const path = `/apis/${nodeImages.group}/v1/namespaces/${namespace}/${nodeImages.plural}`;
  const { items: nodes } = await client.json<{ readonly items: readonly ImageNode[] }>({ path });
  const inspectImage: DeployingProgram['inspectImage'] = (node, body) =>
    client.json({ method: 'POST', path: `${path}/${node}/inspect`, body });
  return { nodes, program: { inspectImage } };
}

/** A rollback pins the images whose tags have moved, so only the release to which it has returned names the tags. */
function withOriginalImages(release: Release, all: readonly Release[]): Release {
  const origin = all.find(({ number }) => number === release.rollbackOf);
  if (origin === undefined) return release;
  const { content, images, oneOff } = withOriginalImages(origin, all);
  return { ...release, content, images, oneOff };
}

/** The last release that has served, with the tags of its images. */
export async function servedRelease(context: DeployContext): Promise<Release | undefined> {
  const releases = await stackReleases(context, { dryRun: true });
  const served = releases.findLast(({ result }) => result === 'served');
  return served && withOriginalImages(served, releases);
}

/** A string says why the stack is in no state that can be deployed again without its user. */
export async function settledRelease(context: DeployContext): Promise<Release | string> {
  const [releases, live] = await Promise.all([stackReleases(context, { dryRun: true }), liveServices(context)]);
  const newest = releases.at(-1);
  if (newest === undefined || live.size === 0) return `the stack ${context.stack} is not deployed`;
  if (newest.result !== 'served' || !isDeployed(newest, live))
    return `release ${newest.number} of ${context.stack} does not serve. Deploy the stack again, or roll it back`;
  const [stopped] = [...live].find(([, { workload }]) => isStopped(workload)) ?? [];
  return stopped
    ? `${stopped} of ${context.stack} is stopped. Run "${stackCommandLine('start', context)}"`
    : withOriginalImages(newest, releases);
}

export function usesImage(workload: Workload, image: string): boolean {
  return templateOf(workload).spec?.containers.some((each) => each.image === image) === true;
}

export async function planAgain(
  context: DeployContext,
  release: Release,
  access: Pick<PlanOptions, 'nodes' | 'program'>,
  { runsAgain, updates = [], withData }: Variation,
): Promise<{ readonly plan: StackPlan; readonly details: ReleaseDetails }> {
  const { commit, content, git, inputs, origin, settingsVersion } = release;
  const objects = (content?.objects ?? []).map((each) => (isWorkload(each) ? updates.reduce(withUpdate, each) : each));
  const again = workloadsOf(release).flatMap((each) => (runsAgain(each) ? each.metadata.name : []));
  const target = {
    ...release,
    content: content && { ...content, objects },
    oneOff: release.oneOff.filter((name) => !again.includes(name)),
    images: { ...release.images, ...Object.fromEntries(updates.map((each) => [withDigest(each, undefined), ''])) },
  };
  const { returnsTo: _returnsTo, ...plan } = await planOfRelease(context, target, { ...access, withData });
  const services = plan.services.map((each) =>
    again.includes(each.name) && release.oneOff.includes(each.name) ? { ...each, runsOnce: true } : each,
  );
  return { plan: { ...plan, services }, details: { commit, git, inputs, origin, settingsVersion } };
}

/** The template keeps the tag, so the next deploy of the same files changes nothing. */
function withUpdate(workload: Workload, update: string): Workload {
  const image = withDigest(update, undefined);
  const recorded = templateOf(workload).metadata?.annotations?.[imageIdAnnotation]?.split(',') ?? [];
  if (!usesImage(workload, image) || (isIdle(workload) && recorded.length === 0)) return workload;
  const others = recorded.filter((each) => withDigest(each, undefined) !== image);
  return withPodAnnotations(workload, { [imageIdAnnotation]: [...others, update].join(',') });
}
