import { conflictAttemptsMax, type Deployment, type JsonClient, type ReplicaSet } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import {
  abortVerdict,
  type RevisionMarks,
  type RolloutStatus,
  revisionMarksPatch,
  rolloutStatusOf,
} from '@berth/api/rollout';

export interface DeploymentName {
  readonly namespace: string;
  readonly name: string;
}

export type RolloutAction = 'promote' | 'promoteAll' | 'abort';

function appsPath(namespace: string, ...parts: readonly string[]): string {
  return ['/apis/apps/v1/namespaces', ...[namespace, ...parts].map(encodeURIComponent)].join('/');
}

export async function readRollout(client: JsonClient, { name, namespace }: DeploymentName): Promise<RolloutStatus> {
  const deployment = await client.json<Deployment>({ path: appsPath(namespace, 'deployments', name) });
  const labelSelector = Object.entries(deployment.spec.selector.matchLabels ?? {})
    .map((pair) => pair.join('='))
    .join(',');
  const { items } = await client.json<{ readonly items: readonly ReplicaSet[] }>({
    path: appsPath(namespace, 'replicasets'),
    query: { labelSelector },
  });
  return rolloutStatusOf(deployment, items);
}

/**
 * Promotes or aborts the rollout that the user has `seen`, with one write to its ReplicaSet. Rejects if another revision
 * has arrived since, or, for a promotion, another step.
 */
export async function actOnRollout(
  client: JsonClient,
  deployment: DeploymentName,
  action: RolloutAction,
  seen: RolloutStatus,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const status = await readRollout(client, deployment);
    const refusal = changeSince(seen, status, action) ?? refusalOf(status, action);
    if (refusal !== undefined) throw new Error(`deployment/${deployment.name}: ${refusal}`);
    const { name = '', resourceVersion } = status.replicaSet?.metadata ?? {};
    try {
      await client.json({
        method: 'PATCH',
        path: appsPath(deployment.namespace, 'replicasets', name),
        contentType: 'application/merge-patch+json',
        body: { metadata: { resourceVersion, annotations: revisionMarksPatch(marksFor(status, action)) } },
      });
      return;
    } catch (error) {
      if (!(error instanceof ApiFailure && error.code === 409) || attempt === conflictAttemptsMax) throw error;
    }
  }
}

function marksFor({ canary, revision }: RolloutStatus, action: RolloutAction): Partial<RevisionMarks> {
  if (action === 'abort') return { verdict: abortVerdict(revision) };
  return { promoted: action === 'promoteAll' ? 'all' : canary?.state.step };
}

function changeSince(seen: RolloutStatus, now: RolloutStatus, action: RolloutAction): string | undefined {
  if (now.phase === 'pending') return 'the controller has not seen its latest change yet; try again';
  if (now.revision !== seen.revision || now.replicaSet?.metadata.uid !== seen.replicaSet?.metadata.uid)
    return `revision ${now.revision} has replaced revision ${seen.revision}; nothing was changed`;
  const step = seen.canary?.state.step;
  return action === 'promote' && now.canary?.state.step !== step
    ? `step ${step} is over; nothing was changed`
    : undefined;
}

function refusalOf(
  { canAbort, canary, isHeld, message, phase, revision }: RolloutStatus,
  action: RolloutAction,
): string | undefined {
  if (phase === 'rolledBack') return `the rollout is already rolled back (${message})`;
  if (isHeld) {
    const remedy = action === 'abort' ? '; to cancel it, apply the previous template' : '';
    return `the rollout has no new revision yet${message === undefined ? '' : ` (it waits ${message})`}${remedy}`;
  }
  const undo = '`kubectl rollout undo` returns to the previous one';
  if (phase === 'complete') return `revision ${revision} is already rolled out${action === 'abort' ? `; ${undo}` : ''}`;
  if (action === 'abort') return canAbort ? undefined : `revision ${revision} has no automatic rollback; ${undo}`;
  if (canary?.isInSteps !== true) return `revision ${revision} has no canary step to promote`;
  if (action === 'promoteAll' || canary.state.timer !== undefined) return undefined;
  return `step ${canary.state.step} has not begun: the rollout waits ${message ?? 'for its pods'}`;
}
