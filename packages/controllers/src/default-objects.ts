import { type APIService, formatTime, type Kind, networkSettingsKey, resources, systemPriorities } from '@berth/api';
import { findCondition, withCondition } from './conditions.ts';
import type { Controller, Plan, Write } from './controller.ts';
import { objectKey } from './object-key.ts';
import { statusWrites } from './status-write.ts';

const { apiServices, customResourceDefinitions, priorityClasses } = resources;

/** Creates `system-node-critical` and `system-cluster-critical`, and creates them again when they are deleted. */
export const systemPriorityController: Controller = {
  name: 'system-priorities',
  watches: [
    {
      resource: priorityClasses.resource,
      keys: ({ metadata: { name } }) => (Object.hasOwn(systemPriorities, name) ? [name] : []),
    },
  ],
  initialKeys: Object.keys(systemPriorities),
  reconcile(view, name): Plan {
    if (view.of(priorityClasses).get(name) !== undefined) return { writes: [] };
    const { apiVersion, kind, resource } = priorityClasses;
    const description = `For pods that ${name === 'system-node-critical' ? 'their node' : 'the cluster'} cannot work without.`;
    const object = { apiVersion, kind, metadata: { name }, value: systemPriorities[name], description };
    return { writes: [{ kind: 'create', resource, object }] };
  },
};

const managedLabel = 'kube-aggregator.kubernetes.io/automanaged';
const everyService = 'all';

/** Keeps an APIService without a service for each version of a group that the servers serve themselves, and reports those as available. */
export const localApiServiceController: Controller = {
  name: 'local-api-services',
  watches: [
    ...[apiServices, customResourceDefinitions].map(({ resource }) => ({ resource, keys: () => [everyService] })),
    // The network settings decide whether the kinds of Gateway API are served.
    { resource: 'configmaps', keys: (object) => (objectKey(object) === networkSettingsKey ? [everyService] : []) },
  ],
  initialKeys: [everyService],
  reconcile(view, _key, now): Plan {
    const { resource } = apiServices;
    const lastTransitionTime = formatTime(now.wallMs);
    const available = {
      type: 'Available',
      status: 'True',
      reason: 'Local',
      message: 'Berth serves this version itself',
      lastTransitionTime,
    };
    const wanted = new Map(view.kinds().map((kind) => [`${kind.version}.${kind.group}`, kind]));
    const present = view.of(apiServices);
    const creations = [...wanted]
      .filter(([name]) => present.get(name) === undefined && apiServices.nameError(name) === undefined)
      .map(
        ([name, kind]): Write => ({
          kind: 'create',
          resource,
          object: { ...localService(name, kind), status: { conditions: [available] } } as APIService,
        }),
      );
    const changes = present.list().flatMap((found): readonly Write[] => {
      const { metadata, spec, status } = found;
      if (spec.service !== undefined || metadata.deletionTimestamp !== undefined) return [];
      if (!wanted.has(metadata.name) && metadata.labels?.[managedLabel] === 'true')
        return [
          {
            kind: 'delete',
            resource,
            key: metadata.name,
            uid: metadata.uid,
            resourceVersion: metadata.resourceVersion,
          },
        ];
      if (findCondition(status?.conditions, 'Available')?.status === 'True') return [];
      return statusWrites(apiServices, found, { conditions: withCondition(status?.conditions, available) });
    });
    return { writes: [...creations, ...changes] };
  },
};

/** The priorities that Kubernetes gives its groups. */
const groupPriorities: Readonly<Record<string, number>> = {
  '': 18_000,
  apps: 17_800,
  'events.k8s.io': 17_750,
  'authentication.k8s.io': 17_700,
  'authorization.k8s.io': 17_600,
  autoscaling: 17_500,
  batch: 17_400,
  'certificates.k8s.io': 17_300,
  'networking.k8s.io': 17_200,
  policy: 17_100,
  'rbac.authorization.k8s.io': 17_000,
  'storage.k8s.io': 16_800,
  'admissionregistration.k8s.io': 16_700,
  'apiextensions.k8s.io': 16_700,
  'scheduling.k8s.io': 16_600,
  'coordination.k8s.io': 16_500,
  'node.k8s.io': 16_300,
  'discovery.k8s.io': 16_200,
  'flowcontrol.apiserver.k8s.io': 16_100,
};
const versionPriorities: Readonly<Record<string, number>> = {
  'v1.': 1,
  'v2.autoscaling': 30,
  'v1.flowcontrol.apiserver.k8s.io': 21,
};

function localService(name: string, { group, isCustom, version }: Kind): APIService {
  const priorities =
    isCustom === true
      ? { groupPriorityMinimum: 1_000, versionPriority: 100 }
      : { groupPriorityMinimum: groupPriorities[group] ?? 15_000, versionPriority: versionPriorities[name] ?? 15 };
  return {
    apiVersion: apiServices.apiVersion,
    kind: apiServices.kind,
    metadata: { name, labels: { [managedLabel]: isCustom === true ? 'true' : 'onstart' } },
    spec: { ...(group === '' ? {} : { group }), version, ...priorities },
  };
}
