import { type ApiObject, type PersistentVolumeClaim, resources } from '@berth/api';
import { hostDirectoriesOf } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { projectPathsOf } from '@berth/api/stack';
import { pathOf } from '@berth/client/basics';
import { nodePaths, pathBelow, stackLabel } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { resourceOf } from '../cluster/stack-objects.ts';
import type { StackPlan } from './stack-plan.ts';

const recordedPaths = ({ metadata }: ApiObject): readonly string[] =>
  Object.values(projectPathsOf(metadata) ?? {}).map(({ path }) => path);

/**
 * A second stack from the same directory on the server, such as staging, would write to the data of the first. Returns
 * a message for each path of the project that this deploy begins to write, and that another stack already uses.
 */
export async function sharedPathProblems(
  { client, namespace, stack }: DeployContext,
  plan: Pick<StackPlan, 'live' | 'services' | 'shared'>,
  claims: readonly PersistentVolumeClaim[],
): Promise<NonNullable<StackPlan['sharedPaths']>> {
  const isOwn = ({ metadata }: ApiObject): boolean =>
    metadata.namespace === namespace && metadata.labels?.[stackLabel] === stack;
  const pathsOf = (claim: PersistentVolumeClaim) => [...recordedPaths(claim), ...hostDirectoriesOf(claim)];
  const known = [
    ...claims.filter(isOwn).flatMap(pathsOf),
    ...[...plan.live.values()].flatMap(({ workload }) => nodePaths(workload).map(({ path }) => path)),
  ];
  const ofProject = [...plan.shared, ...plan.services.map(({ workload }) => workload)].flatMap(recordedPaths);
  const added = plan.services.flatMap(({ origin, workload }) =>
    nodePaths(workload).flatMap(({ isWritten, path }) =>
      isWritten && ofProject.includes(path) && !known.includes(path) ? { origin, path } : [],
    ),
  );
  if (added.length === 0) return [];
  const all = await client
    .json<{ readonly items: readonly PersistentVolumeClaim[] }>({
      path: pathOf(resourceOf(resources.persistentVolumeClaims), undefined),
      query: { labelSelector: stackLabel },
    })
    .then(({ items }) => items, noneIfForbidden);
  return [...Map.groupBy(added, ({ path }) => path)].flatMap(([path, [first]]) => {
    const overlaps = (other: string): boolean => (pathBelow(path, other) ?? pathBelow(other, path)) !== undefined;
    const owner = all.find((claim) => !isOwn(claim) && pathsOf(claim).some(overlaps))?.metadata.labels?.[stackLabel];
    return owner === undefined
      ? []
      : {
          path,
          message: `${first?.origin}: ${path} has the data of the stack ${owner}, and ${stack} would write to it too. Deploy ${stack} from another clone, or write the absolute path to share the data`,
        };
  });
}
