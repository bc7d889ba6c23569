import {
  type DrainItem,
  maintenanceName,
  type NodeMaintenance,
  type NodeMaintenanceStatus,
} from '@berth/api/maintenance';
import { snapshotText } from '@berth/api/volume-copy';
import { drainStatus, found, isUnmanaged, maintenancesPath, podsToMove, startDrain, stopDrain } from '@berth/client';
import { counted } from '@berth/scenario';
import { type ReactElement, useState } from 'react';
import { shownVolumesOn } from '../cluster/deletion-consequences.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { useListable } from '../cluster/listable.ts';
import { usePlan } from '../cluster/plan-request.ts';
import { pause, useTask } from '../cluster/use-task.ts';
import { confirmedWrite } from '../cluster/write-result.ts';
import { type Consequence, podLosses, qualified } from '../model/consequences.ts';
import { maintenanceKindId, openDrain } from '../model/node-drain.ts';
import { Dialog } from '../shell/dialog.tsx';
import { PlanReport } from '../shell/plan-report.tsx';
import { FailureNote } from '../shell/when-known.tsx';
import type { ActionDialogProps } from './action-subject.ts';
import { Confirmation, ConsequenceList } from './confirmation.tsx';

const pollIntervalMs = 1_000;

/** Drains a node as `berth node drain` does. The drain continues after the dialog is closed. */
export function DrainDialog({ object, onClose }: ActionDialogProps): ReactElement {
  const { name } = object.metadata;
  // The number of pods on the node when the drain began.
  const [podCount, setPodCount] = useState<number>();
  const maintenances = useListable<NodeMaintenance>(maintenanceKindId, undefined);
  const running = maintenances.state === 'known' ? openDrain(maintenances.value, name) : undefined;
  if (podCount === undefined && running?.isFollowable === true) setPodCount(running.remaining.length);
  return (
    <Dialog title={`Drain node ${name}`} onClose={onClose}>
      {podCount !== undefined ? (
        <Draining name={name} podCount={podCount} onClose={onClose} />
      ) : (
        maintenances.state !== 'loading' && (
          <>
            <FailureNote data={maintenances} what="the running drains" />
            <Preview name={name} onClose={onClose} onStart={setPodCount} />
          </>
        )
      )}
    </Dialog>
  );
}

interface DrainProps {
  readonly name: string;
  onClose(): void;
}

function Preview({ name, onClose, onStart }: DrainProps & { onStart(podCount: number): void }): ReactElement {
  const plan = usePlan({ steps: [{ drain: { node: name } }] });
  const check = useTask(name, async (signal) => {
    const client = jsonClient({ signal });
    const pods = await podsToMove(client, name);
    const volumes = await shownVolumesOn(name, signal).catch(() => undefined);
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
    return {
      pods,
      consequences,
      needsName: pods.some(isUnmanaged) || consequences.some(({ isDataLoss }) => isDataLoss),
    };
  });
  const start = async (): Promise<void> => {
    const pods = check.kind === 'done' ? check.value.pods : [];
    const unmanagedPods = pods.some(isUnmanaged) ? 'Evict' : 'Block';
    await confirmedWrite<unknown>(
      () => startDrain(jsonClient(), name, { moveVolumes: false, unmanagedPods }),
      async () => (await drainAction(name)) === 'Drain',
    );
    onStart(pods.length);
  };
  return (
    <Confirmation
      label="Drain"
      isReady={check.kind === 'done'}
      nameToType={check.kind === 'done' && check.value.needsName ? name : undefined}
      act={start}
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

function Draining({ name, onClose, podCount }: DrainProps & { readonly podCount: number }): ReactElement {
  const [pods, setPods] = useState<readonly DrainItem[]>();
  const [isStopping, setStopping] = useState(false);
  const drain = useTask(isStopping ? undefined : name, (signal) => followDrain(name, setPods, signal));
  const stop = useTask(isStopping ? name : undefined, () =>
    confirmedWrite<unknown>(
      () => stopDrain(jsonClient(), name),
      async () => (await drainAction(name)) !== 'Drain',
    ),
  );
  const isRunning = (isStopping ? stop : drain).kind === 'running';
  const remaining = (pods ?? []).map((pod) => ({
    text: `${pod.namespace}/${pod.name}: ${pod.message ?? pod.state.toLowerCase()}`,
  }));
  const total = Math.max(podCount, remaining.length);
  const removed = total - (pods?.length ?? total);
  const evicted = `${removed} of ${counted(total, 'pod')}`;
  return (
    <div className="action-form">
      <p role="status">
        {isRunning && `Draining: ${evicted} removed. The drain continues if you close this dialog.`}
        {stop.kind === 'failed' && `The drain may still be running. ${stop.message}`}
        {stop.kind === 'done' && `The drain was stopped after ${evicted}. The node stays cordoned.`}
        {drain.kind === 'done' && `${name} is drained. Uncordon it to let it run pods again.`}
        {drain.kind === 'failed' && `Cannot follow the drain after ${evicted}: ${drain.message}`}
      </p>
      {isRunning && <progress aria-label="Removed pods" max={Math.max(1, total)} value={removed} />}
      {drain.kind === 'done' && drain.value.snapshots !== undefined && (
        <ConsequenceList
          consequences={[{ text: `${drain.value.message}.`, names: drain.value.snapshots.map(snapshotText) }]}
        />
      )}
      {remaining.length > 0 && <ConsequenceList consequences={remaining} />}
      <div className="together">
        {/* biome-ignore lint/a11y/noAutofocus: the button that had the focus in this dialog is gone. */}
        <button type="button" autoFocus onClick={isRunning ? () => setStopping(true) : onClose}>
          {isRunning ? 'Stop draining' : 'Done'}
        </button>
      </div>
    </div>
  );
}

async function drainAction(nodeName: string): Promise<string | undefined> {
  const path = `${maintenancesPath}/${encodeURIComponent(maintenanceName('drain', nodeName))}`;
  return (await found<NodeMaintenance>(jsonClient(), path))?.spec.action;
}

async function followDrain(
  name: string,
  report: (pods: readonly DrainItem[]) => void,
  signal: AbortSignal,
): Promise<NodeMaintenanceStatus> {
  for (const client = jsonClient({ signal }); ; await pause(pollIntervalMs, signal)) {
    const status = await drainStatus(client, name);
    const { phase, pods = [] } = status;
    if (phase === 'Draining' || phase === 'Drained') report(pods);
    if (phase === 'Drained') return status;
  }
}
