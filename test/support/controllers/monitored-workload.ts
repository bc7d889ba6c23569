import { formatTime } from '@berth/api';
import type { Loose } from './fake-cluster.ts';
import { condition } from './fixtures.ts';
import { imageOf, type RolledKind, RunningWorkloads } from './running-workloads.ts';

const annotations = { 'berth.dev/auto-rollback': '10s' };
export const recreate = { strategy: { type: 'Recreate' } };
export const large = { resources: { requests: { memory: '1Ti' } } };

/** `count` limits a change to the last pods that have the image. */
interface Monitored extends RunningWorkloads {
  editPods(image: string, change: (key: string, pod: Loose) => unknown, count?: number): void;
  setStatus(image: string, status: object, count?: number): void;
  setReady(image: string, status: string, count?: number): void;
  lose(image: string, count?: number): void;
  rollback(): string | undefined;
  waiting(): ReturnType<typeof condition>;
  /** Passes this time, and then enough for a rollback. */
  outwait(seconds?: number): void;
}

/** The workload `web` with automatic rollback. Admission refuses the image `refused`, and no node fits `pending`. */
export function monitored(kind: RolledKind, spec: object = {}, dependsOn = ''): Monitored {
  const running = new RunningWorkloads(kind);
  const { cluster } = running;
  cluster.refusal = (pod) => (imageOf(pod) === 'refused' ? 'violates PodSecurity' : undefined);
  running.isUnschedulable = (pod) => imageOf(pod) === 'pending';
  running.create('web', { annotations, spec, dependsOn });
  const edit = (image: string, change: (key: string, pod: Loose) => unknown, count = 3): void => {
    const pods = running.pods('web').filter((pod) => imageOf(pod) === image);
    for (const pod of pods.slice(-count)) change(`default/${pod.metadata.name}`, pod);
  };
  const setStatus = (image: string, status: object, count?: number) =>
    edit(image, (key) => cluster.editStatus('pods', key, status), count);
  const since = () => formatTime(cluster.now.wallMs);
  return Object.assign(running, {
    editPods: edit,
    setStatus,
    setReady: (image: string, status: string, count?: number) =>
      setStatus(image, { conditions: [{ type: 'Ready', status, lastTransitionTime: since() }] }, count),
    lose: (image: string, count?: number) =>
      edit(
        image,
        (key) => {
          const tolerations = [{ key: 'node.kubernetes.io/unreachable', operator: 'Exists' }];
          cluster.edit('pods', key, ({ spec }) => ({ spec: { ...spec, tolerations } }));
          cluster.editStatus('pods', key, { conditions: [{ type: 'berth.dev/Disconnected', status: 'True' }] });
        },
        count,
      ),
    rollback: () => condition(running.at('web'), 'RolledBack')?.message,
    waiting: () => condition(running.at('web'), 'Waiting'),
    outwait(seconds = 600) {
      running.pass(10);
      running.wait(seconds);
      running.pass(15);
    },
  });
}
