import { type DaemonSet, isStopped, resources, type Stored } from '@berth/api';
import type { AnyObject, ObjectKey, View } from '../../controller.ts';
import { servicesOfTemplate } from '../../wakeables.ts';

type Objects = Pick<View, 'of'>;

const kinds = [resources.deployments, resources.daemonSets];

/** The Services of a workload, if it is stopped. */
export function servicesStoppedBy(view: Objects, object: AnyObject): readonly ObjectKey[] {
  const isWorkload = kinds.some(({ kind }) => kind === object.kind);
  return isWorkload && isStopped(object) ? servicesOfTemplate(view, object as Stored<DaemonSet>) : [];
}

/** Whether a user intends the Service to have no endpoints. */
export function isStoppedBackend(view: Objects, namespace: string, name: string): boolean {
  return kinds.some(({ resource }) =>
    view
      .of(resource)
      .list(namespace)
      .some((each) => servicesStoppedBy(view, each).includes(`${namespace}/${name}`)),
  );
}
