import type { Pod, Stored } from '@berth/api';
import { type ReactElement, useMemo } from 'react';
import { pathOfKind } from '../cluster/kinds.ts';
import { useObjects, useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { type Rollout, rolloutsOf, stateTexts } from '../model/rollouts.ts';
import { Empty, noticeOf } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { withClockTimes } from '../timeline/clock-time.ts';
import { ReplicaComparison } from './replica-comparison.tsx';
import { RolloutDetail } from './rollout-detail.tsx';

/** Lists rollouts with their progress and what they are waiting for. */
export function RolloutsView({ routing }: { readonly routing: Routing }): ReactElement {
  const seen = useObjects('deployments');
  const { items: statefulsets } = useObjects('statefulsets');
  const { items: daemonsets } = useObjects('daemonsets');
  const { items: replicasets } = useObjects('replicasets');
  const { items: controllerrevisions } = useObjects('controllerrevisions');
  const pods = useRolloutPods();
  const deployments = seen.items;
  const rollouts = useMemo(
    () => rolloutsOf({ controllerrevisions, daemonsets, deployments, pods, replicasets, statefulsets }),
    [controllerrevisions, daemonsets, deployments, pods, replicasets, statefulsets],
  );
  const [kind, namespace, name] = routing.route.chosen;
  const chosen = rollouts.find((each) => each.kind === kind && each.namespace === namespace && each.name === name);
  if (chosen !== undefined) return <RolloutDetail rollout={chosen} routing={routing} />;
  const notice = noticeOf('rollouts', seen);
  if (notice !== undefined && rollouts.length === 0) return notice;
  if (rollouts.length === 0)
    return (
      <Empty title="No rollouts yet">
        <p>Deployments, StatefulSets and DaemonSets appear here, with their revisions.</p>
      </Empty>
    );
  const open = rollouts.filter(({ state }) => state !== 'done');
  return (
    <>
      <header className="opening">
        <h1>{summaryOf(open)}</h1>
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
function useRolloutPods(): readonly Stored<Pod>[] {
  const { items: summaries } = useObjects('pods', 'summary');
  const path = pathOfKind('pods', useViewing().namespace);
  const { items: pending } = useObjectsAt<Stored<Pod>>({ path, fieldSelector: 'status.phase=Pending' });
  return useMemo(() => {
    const whole = new Map(pending.map((pod) => [pod.metadata.uid, pod]));
    return summaries.map((pod) => whole.get(pod.metadata.uid) ?? pod);
  }, [summaries, pending]);
}

function summaryOf(open: readonly Rollout[]): string {
  const stuck = open.filter(({ state }) => state === 'stuck').length;
  if (open.length === 0) return 'All rollouts are done';
  const all = `${open.length} rollout${open.length === 1 ? '' : 's'} in progress`;
  return stuck === 0 ? all : `${all}, ${stuck} stuck`;
}
