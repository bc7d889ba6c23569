// The release that gives a stack the new images of its tags.

import type { ImageInspection } from '@berth/api';
import type { ImageUpdate } from '@berth/api/stack';
import {
  copyRunOf,
  type ImageFacts,
  onlyImageFacts,
  pathBelow,
  type StackService,
  templateOf,
  type Workload,
  withImageFacts,
} from '@berth/compose';
import type { Content } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { notPrepared } from '../planning/plan-checks.ts';
import { accountPullSecrets } from '../planning/registry-auth.ts';
import { planAgain, usesImage } from '../planning/repeated-release.ts';
import type { PlanOptions } from '../planning/stack-plan.ts';
import { isLogin } from '../records/release-content.ts';
import type { Release } from '../records/release-records.ts';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { decide, findingText } from '../review/findings.ts';
import { reviewPlan } from '../review/plan-review.ts';
import { referenceOf } from './update-rules.ts';

type NodeAccess = Pick<PlanOptions, 'nodes' | 'program'>;

/** In a larger cluster, the other nodes pull the image with its first pod. */
const otherNodesMax = 5;

/** As in a deploy, a one-off service runs if its image changes. Nobody can accept a finding, so each one throws. */
export async function planUpdates(
  context: DeployContext,
  release: Release,
  access: NodeAccess,
  updates: readonly ImageUpdate[],
): Promise<Omit<ReleaseRequest, 'wait'>> {
  const imageUpdates = updates.map(referenceOf);
  const runsAgain = (workload: Workload): boolean => updates.some(({ image }) => usesImage(workload, image));
  const { details, plan } = await planAgain(context, release, access, { runsAgain, updates: imageUpdates });
  const copyRuns = Object.fromEntries(
    plan.services.flatMap(({ name, workload }) => {
      const run = copyRunOf(workload);
      return run === undefined ? [] : [[name, run] as const];
    }),
  );
  const facts = await factsOfUpdates(context, access, updates);
  const services = plan.services.map((each) => ({ ...each, workload: withImageFacts(each.workload, facts) }));
  const obstacles = [...plan.obstacles, ...plan.services.flatMap((each) => unmountedVolumes(each, facts))];
  const { checked, ...review } = await reviewPlan(context, { ...plan, services, copyRuns, obstacles });
  const { obstacles: refused, open } = decide(review);
  if (checked === undefined || open.length > 0) throw notPrepared([...refused, ...open].map(findingText));
  return { ...checked, details: { ...details, imageUpdates } };
}

/** By tag. A node that runs the tag pulls the new digest for this. */
async function factsOfUpdates(
  context: DeployContext,
  { nodes, program }: NodeAccess,
  updates: readonly ImageUpdate[],
): Promise<ReadonlyMap<string, ImageFacts>> {
  const [live, pullSecrets] = await Promise.all([liveServices(context), pullSecretsOf(context)]);
  const facts = new Map<string, ImageFacts>();
  for (const update of updates) {
    const [node = nodes.find(({ ready }) => ready)?.name ?? ''] = nodesOf(live, update.image);
    const image = await program.inspectImage(node, { name: referenceOf(update), pull: 'missing', pullSecrets });
    if (image === undefined) throw notPrepared([`the new image of ${update.image} cannot be inspected on ${node}`]);
    facts.set(update.image, onlyImageFacts(image));
  }
  return facts;
}

function nodesOf(live: ReadonlyMap<string, LiveService>, image: string): ReadonlySet<string> {
  const users = [...live.values()].filter(({ workload }) => usesImage(workload, image));
  return new Set(users.flatMap(({ allPods }) => allPods.flatMap(({ spec }) => spec.nodeName ?? [])));
}

/** Only a conversion of the Compose files can give a `VOLUME` its claim. */
function unmountedVolumes({ name, workload }: StackService, facts: ReadonlyMap<string, ImageFacts>): readonly string[] {
  return (templateOf(workload).spec?.containers ?? []).flatMap(({ image = '', volumeMounts = [] }) =>
    (facts.get(image)?.volumes ?? [])
      .filter((path) => !volumeMounts.some(({ mountPath }) => pathBelow(mountPath, path) !== undefined))
      .map(
        (path) =>
          `the new image of ${name} keeps data in ${path}, which has no volume. Deploy it from a checkout, with \`pull_policy: always\``,
      ),
  );
}

export async function pullSecretsOf(context: DeployContext): Promise<ImageInspection['pullSecrets']> {
  const [members, ofAccount] = await Promise.all([stackMembers(context), accountPullSecrets(context)]);
  return [...(members.filter(isLogin) as readonly Content[]), ...ofAccount].map(({ data = {} }) => data);
}

/** Has the nodes pull each image before any service stops. They note that the image of its tag is now an earlier one. */
export async function pullUpdates(
  context: DeployContext,
  { nodes, program }: NodeAccess,
  updates: readonly ImageUpdate[],
): Promise<void> {
  const [live, pullSecrets] = await Promise.all([liveServices(context), pullSecretsOf(context)]);
  for (const update of updates) {
    const own = nodesOf(live, update.image);
    const others = nodes.filter(({ name, ready }) => ready && !own.has(name)).map(({ name }) => name);
    for (const node of [...own, ...others.slice(0, otherNodesMax)])
      await program
        .inspectImage(node, { name: referenceOf(update), pull: 'tag', pullSecrets })
        .catch((cause: Error) => {
          if (own.has(node))
            throw notPrepared([`${update.image} cannot be pulled on ${node}: ${cause.message}`], { cause });
        });
  }
}
