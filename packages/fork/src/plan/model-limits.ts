import { localVolumeDriver, type Pod, podClaims, resources } from '@berth/api';
import { type Assumption, controllerOf, counted, podControllers } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';
import type { RecordedWrite } from '../fork/object-writes.ts';

const { apiServices, customResourceDefinitions, persistentVolumeClaims, persistentVolumes, pods, storageClasses } =
  resources;

/** Records the parts outside Berth that the changes in a fork would have involved. */
export function noteOutsideParts({ core: { cache }, skipped, state }: Fork): Disposable {
  const schedulers = state.header.schedulers.map(({ schedulerName }) => schedulerName);
  const note = (what: string): void => void skipped.set(what, 1);
  const notePod = (pod: Pod): void => {
    const owner = controllerOf(pod);
    const { readinessGates = [], schedulerName } = pod.spec;
    if (owner !== undefined && !podControllers.has(owner.kind)) note(`the controller of ${owner.kind} objects`);
    for (const { conditionType } of readinessGates) note(`the controller of the readiness gate ${conditionType}`);
    if (schedulerName !== undefined && !schedulers.includes(schedulerName)) note(`scheduler ${schedulerName}`);
    for (const { name } of podClaims(pod)) {
      const { storageClassName = '', volumeName = '' } =
        cache.of(persistentVolumeClaims).get(`${pod.metadata.namespace}/${name}`)?.spec ?? {};
      const driver =
        cache.of(persistentVolumes).get(volumeName)?.spec?.csi?.driver ??
        cache.of(storageClasses).get(storageClassName)?.provisioner;
      if (driver !== undefined && driver !== localVolumeDriver && !driver.endsWith('no-provisioner'))
        note(`storage driver ${driver}`);
    }
  };
  return cache.onChange(({ after, before, resource }) => {
    if (resource === pods.resource) notePod((after ?? before) as unknown as Pod);
    else if (cache.of(customResourceDefinitions).get(resource) !== undefined) note(`any operator of ${resource}`);
    else if (resource === resources.namespaces.resource && after?.metadata.deletionTimestamp !== undefined)
      for (const { metadata, spec } of cache.of(apiServices).list())
        if (spec.service) note(`extension API server ${metadata.name}`);
  });
}

/** Records each assumption as skipped until a pod has its image, so that a mistyped image is reported. */
export function noteUnusedAssumptions({ core: { cache }, skipped }: Fork, assume: readonly Assumption[]): Disposable {
  if (assume.length === 0) return new DisposableStack();
  const textOf = (image = ''): string => `the assumption for ${image}, because no pod uses that image`;
  const notePod = ({ spec: { containers, initContainers = [] } }: Pod): void => {
    for (const { image } of [...containers, ...initContainers]) skipped.delete(textOf(image));
  };
  for (const { image } of assume) skipped.set(textOf(image), 1);
  for (const pod of cache.of(pods).list()) notePod(pod);
  return cache.onChange(({ after, resource }) => {
    if (resource === pods.resource && after !== undefined) notePod(after as unknown as Pod);
  });
}

export function notSimulated({ skipped, state: { source, withheld } }: Fork): readonly string[] {
  const { resources: hidden } = withheld;
  const first = ['nodes', 'pods', 'secrets', 'persistentvolumes'].filter((resource) => hidden.includes(resource));
  const named = [...new Set([...first, ...hidden])];
  const placement = {
    exact: [],
    approximate: ['the pods of other users, which only reserve capacity on their nodes: placement is approximate'],
    none: ['placement is not judged, because you may not list all pods and nodes'],
  }[source.placement];
  return [
    ...placement,
    ...(named.length === 0
      ? []
      : [`withheld: ${named.slice(0, 6).join(', ')}${named.length > 6 ? ` and ${named.length - 6} more` : ''}`]),
    ...[...skipped].map(([what, count]) =>
      what.startsWith('webhook ') ? `${what} (${counted(count, 'call')})` : what,
    ),
  ];
}

export function assumed({ core, state: { header }, times }: Fork, hasFaults: boolean): readonly string[] {
  const hasAutoscalers = core.cache.of(resources.horizontalPodAutoscalers).list().length > 0;
  const keepsQuorum = header.servers.length === 0 || header.servers.some(({ zone }) => zone === '');
  return [
    ...times.assumed,
    ...(hasAutoscalers && Object.keys(header.usage).length > 0 ? ['the usage of each pod stays constant'] : []),
    ...header.servers.flatMap(({ isDown, name }) => (isDown ? `the server ${name} is down now, and stays down` : [])),
    ...(hasFaults && keepsQuorum ? ['servers whose zone is unknown are not lost with a zone'] : []),
  ];
}

/** The applied workloads whose pod template was changed back by an automatic rollback. */
export function rolledBack({ core }: Fork, writes: readonly RecordedWrite[]): readonly RecordedWrite[] {
  const containersOf = (object: object | undefined): string | undefined =>
    JSON.stringify((object as { readonly spec?: { readonly template?: Pod } } | undefined)?.spec?.template?.spec);
  const latest = new Map(
    writes.filter(({ access }) => access.resource?.subresource === undefined).map((write) => [write.subject, write]),
  );
  return [...latest.values()].filter(({ after, kind, name }) => {
    const present = core.cache.of(kind.resource).get(`${name.namespace}/${name.name}`);
    return (
      after !== undefined &&
      present !== undefined &&
      kind.group === 'apps' &&
      containersOf(after) !== containersOf(present)
    );
  });
}
