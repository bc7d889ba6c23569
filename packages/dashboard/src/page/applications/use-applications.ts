import type { Namespace } from '@berth/api';
import { isCopyNamespace } from '@berth/api/internal';
import { useMemo } from 'react';
import { useListable } from '../cluster/listable.ts';
import type { Objects } from '../cluster/object-source.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';
import { type Application, applicationsOf } from '../model/applications.ts';

interface Applications {
  /** With summaries of their pods. */
  readonly applications: readonly Application[];
  /** Carries the error state. */
  readonly pods: Objects<unknown>;
  readonly isLoading: boolean;
}

/** All applications at the selected time. Those of a copy of a stack appear only if its namespace is selected. */
export function useApplications(): Applications {
  const pods = useObjects('pods', 'summary');
  const deployments = useObjects('deployments');
  const statefulsets = useObjects('statefulsets');
  const daemonsets = useObjects('daemonsets');
  const replicasets = useObjects('replicasets');
  const jobs = useObjects('jobs');
  const cronjobs = useObjects('cronjobs');
  const autoscalers = useObjects('horizontalpodautoscalers');
  const namespaces = useListable<Namespace>(useViewing().namespace === undefined ? 'namespaces' : '', undefined).items;
  const copies = useMemo(() => namespaces.filter(isCopyNamespace).map(({ metadata }) => metadata.name), [namespaces]);
  return useMemo(
    () => ({
      applications: applicationsOf(
        {
          cronjobs: cronjobs.items,
          daemonsets: daemonsets.items,
          deployments: deployments.items,
          jobs: jobs.items,
          pods: pods.items,
          replicasets: replicasets.items,
          statefulsets: statefulsets.items,
        },
        autoscalers.items,
      ).filter(({ namespace }) => !copies.includes(namespace)),
      pods,
      isLoading: [cronjobs, daemonsets, deployments, jobs, pods, replicasets, statefulsets].some(
        ({ state }) => state === 'loading',
      ),
    }),
    [autoscalers, copies, cronjobs, daemonsets, deployments, jobs, pods, replicasets, statefulsets],
  );
}
