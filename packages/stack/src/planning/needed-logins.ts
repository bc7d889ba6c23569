// Every user who may deploy a stack can read its logins, so a deploy stores one only where a pull fails without it.
import { type ImageInspection, repositoryOf } from '@berth/api';
import { templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { isLoadedImage } from './image-checks.ts';
import type { ImageInspections } from './image-inspection.ts';
import type { OfferedLogins, RegistryAuth } from './registry-auth.ts';
import type { PlanOptions } from './stack-plan.ts';

interface LoginFacts {
  readonly options: PlanOptions;
  readonly live: ReadonlyMap<string, LiveService>;
  readonly references: ReadonlyMap<string, string>;
  readonly inspections: Pick<ImageInspections, 'unreachableNodes' | 'wasPulled'>;
  /** Those that pods have without the stack's Secret. */
  readonly otherSecrets: ImageInspection['pullSecrets'];
}

/** After this time, a registry counts as refusing. */
const answerLimitMs = 15_000;

/** A node asks the registry once for each repository. An unchanged deploy asks nothing. */
export async function neededLogins(
  context: DeployContext,
  offered: OfferedLogins | undefined,
  { inspections, live, options, otherSecrets, references }: LoginFacts,
): Promise<RegistryAuth | undefined> {
  if (offered === undefined) return undefined;
  const node = options.nodes.find(({ name, ready }) => ready && !inspections.unreachableNodes.has(name));
  const started = [...live.values()]
    .filter(({ allPods }) => allPods.every(({ status }) => status?.phase !== 'Pending'))
    .flatMap(({ workload }) => templateOf(workload).spec?.containers.map(({ image }) => image) ?? []);
  const isNeeded = async (image: string): Promise<boolean> => {
    const name = references.get(image) ?? image;
    // Without a node to ask, a missing login could keep the pods from starting.
    if (offered.neededBy.has(repositoryOf(image)) || node === undefined) return true;
    const isUnmeasured = offered.isStored(image) && offered.neededBy.size === 0;
    if (started.includes(name) && !inspections.wasPulled(name) && !isUnmeasured) return false;
    const isServed = (pullSecrets: ImageInspection['pullSecrets']): Promise<boolean> =>
      options.program
        .inspectImage(node.name, { name, pull: 'resolve', pullSecrets }, answerLimitMs)
        .then(Boolean, () => false);
    if (!inspections.wasPulled(name) && (await isLoadedImage({ context, options }, name))) return false;
    if (await isServed(otherSecrets)) return false;
    // A stored login survives an outage of its registry.
    return inspections.wasPulled(name) || isUnmeasured || (await isServed([offered.secret.data ?? {}]));
  };
  const needed = await Promise.all([...offered.images].map(async (image) => ((await isNeeded(image)) ? [image] : [])));
  return offered.only(needed.flat());
}
