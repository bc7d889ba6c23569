import { isCopyNamespace, type Namespace } from '@berth/api';
import { useMemo } from 'react';
import { useListable } from '../cluster/listable.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';
import { type Application, applicationsOf } from '../model/applications.ts';
import { allKnown, isForbidden, type Known, known, mapKnown } from '../model/known.ts';

interface Applications {
  /** With summaries of their pods. */
  readonly applications: readonly Application[];
  /** The user may not list CronJobs, so they are missing. */
  readonly lacksSchedules: boolean;
}

/** As in the command, a role may lack these kinds. */
const optional = <T>(list: Known<readonly T[]>): Known<readonly T[]> => (isForbidden(list) ? known([]) : list);

/** All applications at the selected time. Those of a copy of a stack appear only if its namespace is selected. */
export function useApplications(): Known<Applications> {
  const pods = useObjects('pods', 'summary');
  const deployments = useObjects('deployments');
  const statefulsets = useObjects('statefulsets');
  const daemonsets = useObjects('daemonsets');
  const replicasets = useObjects('replicasets');
  const jobs = useObjects('jobs');
  const cronjobs = useObjects('cronjobs');
  const autoscalers = useObjects('horizontalpodautoscalers');
  const namespaces = useListable<Namespace>(useViewing().namespace === undefined ? 'namespaces' : '', undefined);
  return useMemo(() => {
    const lists = allKnown({
      ...{ pods, deployments, statefulsets, daemonsets, replicasets, jobs },
      cronjobs: optional(cronjobs),
      autoscalers: optional(autoscalers),
      namespaces: optional(namespaces),
    });
    return mapKnown(lists, (all) => {
      const copies = all.namespaces.filter(isCopyNamespace).map(({ metadata }) => metadata.name);
      const applications = applicationsOf(all, all.autoscalers).filter(({ namespace }) => !copies.includes(namespace));
      return { applications, lacksSchedules: isForbidden(cronjobs) };
    });
  }, [autoscalers, cronjobs, daemonsets, deployments, jobs, namespaces, pods, replicasets, statefulsets]);
}
