import {
  type CanaryStatus,
  canaryStepText,
  type RolloutStatus,
  revisionCells,
  revisionColumns,
} from '@berth/api/rollout';
import type { DeploymentName, RolloutAction } from '@berth/client';
import type { ReactElement } from 'react';
import { changeCanary } from '../cluster/actions.ts';
import { useCan } from '../cluster/permissions.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import { Wide } from '../shell/wide.tsx';
import '../style/rollout-detail.css';

const RevisionPanel = onDemand('the graphs', async () => (await import('../graphs/history-panels.tsx')).RevisionPanel);

interface CanaryPanelProps extends DeploymentName {
  readonly status: RolloutStatus;
  readonly canary: CanaryStatus;
}

/** The steps of a canary, its actions, and the requests of both revisions. */
export function CanaryPanel(props: CanaryPanelProps): ReactElement {
  const { canary, namespace, status } = props;
  const { isInSteps, revisions, shortage, state, steps } = canary;
  return (
    <section className="canary" aria-labelledby="canary-title">
      <h2 id="canary-title">Canary</h2>
      <ol className="canary-steps" aria-label="Steps">
        {steps.map((step, at) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: steps can be equal.
          <li key={at} aria-current={isInSteps && at + 1 === state.step ? 'step' : undefined}>
            <strong>{canaryStepText(step)}</strong> <small>{progressText(canary, at + 1)}</small>
          </li>
        ))}
      </ol>
      {/* An open question must not outlive the revision that it asks about. */}
      <Actions key={status.revision} {...props} />
      <Wide>
        <table aria-label="Requests in this step">
          <thead>
            <tr>
              {revisionColumns.map((title) => (
                <th key={title} scope="col">
                  {title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {revisions.map((revision) => (
              <tr key={revision.name}>
                {revisionCells(revision).map((cell, at) => (
                  <td key={revisionColumns[at]}>{cell}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </Wide>
      {isInSteps && shortage !== undefined && <p>There is {shortage}.</p>}
      <RevisionPanel namespace={namespace} revisions={revisions} />
    </section>
  );
}

function progressText({ isInSteps, state }: CanaryStatus, step: number): string {
  if (step > state.step) return isInSteps ? 'to come' : 'skipped';
  if (step < state.step || state.phase === 'done') return 'done';
  if (!isInSteps) return 'rolled back';
  return state.timer?.sinceMs === undefined ? 'waiting' : 'running';
}

function Actions({ canary: { isInSteps, state }, name, namespace, status }: CanaryPanelProps): ReactElement | null {
  const mayPatch = useCan({ verb: 'patch', group: 'apps', resource: 'replicasets', namespace });
  if (!mayPatch) return null;
  const act = (action: RolloutAction) => () => changeCanary({ name, namespace }, action, status);
  const revision = `revision ${status.revision}`;
  return (
    <div className="tools">
      {isInSteps && state.timer !== undefined && (
        <ActionButton key={state.step} question={`End step ${state.step} of ${revision}?`} act={act('promote')}>
          Promote
        </ActionButton>
      )}
      {isInSteps && (
        <ActionButton question={`Roll out ${revision} without further steps?`} act={act('promoteAll')}>
          Skip all steps
        </ActionButton>
      )}
      {status.canAbort && (
        <ActionButton question={`Take all traffic from ${revision}?`} act={act('abort')}>
          Abort
        </ActionButton>
      )}
    </div>
  );
}
