import { cordon, evict, isUnmanaged, podsToMove, volumesOnlyOn } from '@berth/client';
import { counted } from '@berth/scenario';
import { type ReactElement, useState } from 'react';
import { jsonClient } from '../cluster/json-client.ts';
import { usePlan } from '../cluster/plan-request.ts';
import { pause, useTask } from '../cluster/use-task.ts';
import { type Consequence, podLosses, qualified } from '../model/consequences.ts';
import { Dialog } from '../shell/dialog.tsx';
import { PlanReport } from '../shell/plan-report.tsx';
import type { ActionDialogProps } from './action-subject.ts';
import { Confirmation, ConsequenceList } from './confirmation.tsx';

const pollIntervalMs = 1_000;

/** Drains a node as `berth node drain` does. The page sends the evictions, so closing the dialog stops them. */
export function DrainDialog({ object, onClose }: ActionDialogProps): ReactElement {
  const { name } = object.metadata;
  const [isStarted, setStarted] = useState(false);
  return (
    <Dialog title={`Drain node ${name}`} onClose={onClose}>
      {isStarted ? (
        <Draining name={name} onClose={onClose} />
      ) : (
        <Preview name={name} onClose={onClose} onStart={() => setStarted(true)} />
      )}
    </Dialog>
  );
}

interface DrainProps {
  readonly name: string;
  onClose(): void;
}

function Preview({ name, onClose, onStart }: DrainProps & { onStart(): void }): ReactElement {
  const plan = usePlan({ steps: [{ drain: { node: name } }] });
  const check = useTask(name, async (signal) => {
    const client = jsonClient({ signal });
    const pods = await podsToMove(client, name);
    const volumes = await volumesOnlyOn(client, name).catch(() => undefined);
    const staying = `${counted(volumes?.length ?? 0, 'volume')} will stay on the node, and their pods wait until it is uncordoned. berth node drain --move-volumes moves them.`;
    const consequences: readonly Consequence[] = [
      {
        text: `Cordons the node and evicts ${counted(pods.length, 'pod')}, as their disruption budgets allow. Pods of DaemonSets stay.`,
        names: pods.map(qualified),
      },
      ...podLosses(pods),
      ...(volumes?.length === 0
        ? []
        : [
            volumes === undefined
              ? { text: 'Not checked: the volumes on this node.' }
              : { text: staying, names: volumes },
          ]),
    ];
    return { consequences, needsName: pods.some(isUnmanaged) || consequences.some(({ isDataLoss }) => isDataLoss) };
  });
  return (
    <Confirmation
      label="Drain"
      isReady={check.kind === 'done'}
      nameToType={check.kind === 'done' && check.value.needsName ? name : undefined}
      act={async () => onStart()}
      onCancel={onClose}
    >
      <div role="status">
        {check.kind === 'running' && <p>Checking what will be lost…</p>}
        {check.kind === 'failed' && <p className="fault">The pods of the node cannot be listed: {check.message}</p>}
        {check.kind === 'done' && <ConsequenceList consequences={check.value.consequences} />}
      </div>
      <h3>Plan</h3>
      <PlanReport plan={plan} />
    </Confirmation>
  );
}

interface Progress {
  readonly total: number;
  /** The pods that are still on the node, each with the reason. */
  readonly remaining: readonly Consequence[];
}

function Draining({ name, onClose }: DrainProps): ReactElement {
  const [progress, setProgress] = useState<Progress>();
  const [isStopped, setStopped] = useState(false);
  const drain = useTask(isStopped ? undefined : name, (signal) => drainNode(name, setProgress, signal));
  const isRunning = !isStopped && drain.kind === 'running';
  const { remaining = [], total = 0 } = progress ?? {};
  const evicted = `${total - remaining.length} of ${counted(total, 'pod')}`;
  return (
    <div className="action-form">
      <p role="status">
        {isRunning && `Draining: ${evicted} removed. Keep this dialog open.`}
        {isStopped && `The drain was stopped after ${evicted}. The node stays cordoned.`}
        {drain.kind === 'done' && `${name} is drained. Uncordon it to let it run pods again.`}
        {drain.kind === 'failed' && `The drain failed after ${evicted}: ${drain.message}`}
      </p>
      {isRunning && <progress aria-label="Removed pods" max={Math.max(1, total)} value={total - remaining.length} />}
      {remaining.length > 0 && <ConsequenceList consequences={remaining} />}
      <div className="together">
        {/* biome-ignore lint/a11y/noAutofocus: the button that had the focus in this dialog is gone. */}
        <button type="button" autoFocus onClick={isRunning ? () => setStopped(true) : onClose}>
          {isRunning ? 'Stop draining' : 'Done'}
        </button>
      </div>
    </div>
  );
}

async function drainNode(name: string, report: (progress: Progress) => void, signal: AbortSignal): Promise<void> {
  const client = jsonClient({ signal });
  await cordon(client, name);
  const seen = new Set<string>();
  for (;;) {
    const pods = await podsToMove(client, name);
    const remaining: Consequence[] = [];
    for (const pod of pods) {
      seen.add(pod.metadata.uid);
      const blocker = pod.metadata.deletionTimestamp === undefined ? await evict(client, pod) : undefined;
      remaining.push({ text: `${qualified(pod)}: ${blocker ?? 'terminating'}` });
    }
    report({ total: seen.size, remaining });
    if (pods.length === 0) return;
    await pause(pollIntervalMs, signal);
  }
}
