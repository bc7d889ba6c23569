// The release that gives a stack the new images of its tags.

import type { ImageInspection } from '@berth/api';
import type { ImageUpdate } from '@berth/api/internal';
import type { Content } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { liveServices } from '../cluster/stack-view.ts';
import { copyRunOf } from '../convert/copy-settings.ts';
import type { Workload } from '../convert/workloads.ts';
import type { ReleaseRequest } from '../phases/release-request.ts';
import { checkPlan, notPrepared } from '../planning/plan-checks.ts';
import { accountPullSecrets } from '../planning/registry-auth.ts';
import { planAgain, usesImage } from '../planning/repeated-release.ts';
import type { PlanOptions } from '../planning/stack-plan.ts';
import { isLogin } from '../records/release-content.ts';
import type { Release } from '../records/release-records.ts';
import { referenceOf } from './update-rules.ts';

type NodeAccess = Pick<PlanOptions, 'nodes' | 'program'>;

/** In a larger cluster, the other nodes pull the image with its first pod. */
const otherNodesMax = 5;

/** As in a deploy, a one-off service runs if its image changes. */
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
  return { ...(await checkPlan(context, { ...plan, copyRuns })), details: { ...details, imageUpdates } };
}

export async function pullSecretsOf(context: DeployContext): Promise<ImageInspection['pullSecrets']> {
  const [members, ofAccount] = await Promise.all([stackMembers(context), accountPullSecrets(context)]);
  return [...(members.filter(isLogin) as readonly Content[]), ...ofAccount].map(({ data = {} }) => data);
}

/**
 * Has the nodes pull each image and give it its tag, before any service stops. A later deploy reads the tag, and would
 * otherwise return to the earlier image.
 */
export async function pullUpdates(
  context: DeployContext,
  { nodes, program }: NodeAccess,
  updates: readonly ImageUpdate[],
): Promise<void> {
  const [live, pullSecrets] = await Promise.all([liveServices(context), pullSecretsOf(context)]);
  for (const update of updates) {
    const users = [...live.values()].filter(({ workload }) => usesImage(workload, update.image));
    const own = new Set(users.flatMap(({ allPods }) => allPods.flatMap(({ spec }) => spec.nodeName ?? [])));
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
