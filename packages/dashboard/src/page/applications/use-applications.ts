import { useMemo } from 'react';
import type { Objects } from '../cluster/object-source.ts';
import { useObjects } from '../cluster/viewing.ts';
import { type Application, applicationsOf } from '../model/applications.ts';

/** All applications at the selected time. `pods` carries the loading state. */
export function useApplications(): { readonly applications: readonly Application[]; readonly pods: Objects<unknown> } {
  const pods = useObjects('pods');
  const { items: deployments } = useObjects('deployments');
  const { items: statefulsets } = useObjects('statefulsets');
  const { items: daemonsets } = useObjects('daemonsets');
  const { items: replicasets } = useObjects('replicasets');
  const { items: jobs } = useObjects('jobs');
  const { items: cronjobs } = useObjects('cronjobs');
  const { items: services } = useObjects('services');
  const applications = useMemo(
    () =>
      applicationsOf(
        { cronjobs, daemonsets, deployments, jobs, pods: pods.items, replicasets, statefulsets },
        services,
      ),
    [cronjobs, daemonsets, deployments, jobs, pods.items, replicasets, services, statefulsets],
  );
  return { applications, pods };
}
