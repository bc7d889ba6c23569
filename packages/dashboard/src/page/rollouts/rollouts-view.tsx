import type { Pod, Stored } from '@berth/api';
import { type ReactElement, useMemo } from 'react';
import { pathOfKind } from '../cluster/kinds.ts';
import { useObjects, useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { allKnown, type Known, mapKnown } from '../model/known.ts';
import { type Rollout, rolloutsOf, rolloutsSummary, stateTexts } from '../model/rollouts.ts';
import { Empty } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { StaleNote, UnknownView } from '../shell/when-known.tsx';
import { withClockTimes } from '../timeline/clock-time.ts';
import { ReplicaComparison } from './replica-comparison.tsx';
import { RolloutDetail } from './rollout-detail.tsx';

/** Lists rollouts with their progress and what they are waiting for. */
export function RolloutsView({ routing }: { readonly routing: Routing }): ReactElement {
  const deployments = useObjects('deployments');
  const statefulsets = useObjects('statefulsets');
  const daemonsets = useObjects('daemonsets');
  const replicasets = useObjects('replicasets');
  const controllerrevisions = useObjects('controllerrevisions');
  const pods = useRolloutPods();
  const rollouts = useMemo(
    () =>
      mapKnown(allKnown({ controllerrevisions, daemonsets, deployments, pods, replicasets, statefulsets }), rolloutsOf),
    [controllerrevisions, daemonsets, deployments, pods, replicasets, statefulsets],
  );
  if (rollouts.state !== 'known') return <UnknownView data={rollouts} what="the rollouts" />;
  return (
    <>
      <StaleNote data={rollouts} what="the rollouts" />
      <Rollouts rollouts={rollouts.value} routing={routing} />
    </>
  );
}

function Rollouts({
  rollouts,
  routing,
}: {
  readonly rollouts: readonly Rollout[];
  readonly routing: Routing;
}): ReactElement {
  const [kind, namespace, name] = routing.route.chosen;
  const chosen = rollouts.find((each) => each.kind === kind && each.namespace === namespace && each.name === name);
  if (chosen !== undefined)
    return <RolloutDetail key={chosen.object.metadata.uid} rollout={chosen} routing={routing} />;
  if (rollouts.length === 0)
    return (
      <Empty title="No rollouts yet">
        <p>Deployments, StatefulSets and DaemonSets appear here, with their revisions.</p>
      </Empty>
    );
  return (
    <>
      <header className="opening">
        <h1>{rolloutsSummary(rollouts)}</h1>
      </header>
      <ul className="rollouts">
        {rollouts.map((rollout) => (
          <li key={`${rollout.kind}/${rollout.namespace}/${rollout.name}`} data-state={rollout.state}>
            <a href={routing.href({ chosen: [rollout.kind, rollout.namespace, rollout.name] })}>
              <span className="name">{rollout.name}</span>
              <small>{rollout.namespace}</small>
              <span className="state">{stateTexts[rollout.state]}</span>
            </a>
            {rollout.state === 'done' ? null : (
              <>
                <ReplicaComparison rollout={rollout} />
                <p>{withClockTimes(rollout.waitsFor[0] ?? '')}</p>
              </>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

/** Summaries of all pods. Pending ones are read whole, because their status says why they are waiting. */
function useRolloutPods(): Known<readonly Stored<Pod>[]> {
  const summaries = useObjects('pods', 'summary');
  const path = pathOfKind('pods', useViewing().namespace);
  const pending = useObjectsAt<Stored<Pod>>({ path, fieldSelector: 'status.phase=Pending' });
  return useMemo(
    () =>
      mapKnown(allKnown({ summaries, pending }), (lists) => {
        const whole = new Map(lists.pending.map((pod) => [pod.metadata.uid, pod]));
        return lists.summaries.map((pod) => whole.get(pod.metadata.uid) ?? pod);
      }),
    [summaries, pending],
  );
}
