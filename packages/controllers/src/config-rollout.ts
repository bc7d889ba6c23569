import {
  type ApiObject,
  type ConfigReference,
  configKey,
  type PodTemplateSpec,
  podReferences,
  podTemplateHash,
  resources,
  type Stored,
} from '@berth/api';
import type { AnyObject, Controller, Plan, View } from './controller.ts';
import { keyOf, objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';

/** When set to `true` on a workload, a change of its ConfigMaps or Secrets starts a rollout. */
const followAnnotation = 'berth.dev/follow-config';
/** On the workload: a hash of the configuration that was last rolled out. */
const seenAnnotation = 'berth.dev/config-seen';
/** On the workload: a hash of the names of the referenced objects. */
const sourcesAnnotation = 'berth.dev/config-sources';
/** On the pod template, where a new value creates a new revision. */
const hashAnnotation = 'berth.dev/config-hash';

interface Workload extends Stored<ApiObject> {
  readonly spec: { readonly template: PodTemplateSpec };
}

const { configMaps, daemonSets, deployments, secrets, statefulSets } = resources;
const workloadResources = [deployments.resource, statefulSets.resource, daemonSets.resource];

/**
 * Starts a rolling update when a ConfigMap or Secret changes, for workloads that opt in. Keys are `RESOURCE
 * NAMESPACE/NAME`.
 */
export const configRolloutController: Controller = {
  name: 'config-following',
  watches: [
    ...workloadResources.map((resource) => ({
      resource,
      keys: (object: AnyObject) => [`${resource} ${objectKey(object)}`],
    })),
    { resource: configMaps.resource, keys: (object, view) => workloadsUsing(object, 'ConfigMap', view) },
    { resource: secrets.resource, keys: (object, view) => workloadsUsing(object, 'Secret', view) },
  ],
  reconcile(view, key): Plan {
    const [resource = '', objectKeyText = ''] = key.split(' ');
    const found = view.of(resource).get(objectKeyText);
    if (found === undefined || isDeleting(found) || !followsConfig(found)) return { writes: [] };
    const workload = found as Workload;
    const now = configurationHash(workload, view);
    const { annotations } = workload.metadata;
    const seen = annotations?.[seenAnnotation];
    const sources = podTemplateHash(referencesOf(workload).map(configKey));
    const seenSources = annotations?.[sourcesAnnotation];
    if (now === undefined || (now === seen && sources === seenSources)) return { writes: [] };
    const metadata = {
      ...workload.metadata,
      annotations: { ...annotations, [seenAnnotation]: now, [sourcesAnnotation]: sources },
    };
    // The initial configuration needs no restart. Neither does a template that refers to different objects: that change
    // causes its own rollout.
    const hasChanged = (seen ?? now) !== now && (seenSources ?? sources) === sources;
    const object: Workload = {
      ...workload,
      metadata,
      spec: hasChanged ? rolledOut(workload.spec, now) : workload.spec,
    };
    const message = 'Started a rollout because a referenced ConfigMap or Secret changed';
    const event = { about: workload, type: 'Normal', reason: 'ConfigurationChanged', message } as const;
    return { writes: [{ kind: 'update', resource, object, ...(hasChanged ? { event } : {}) }] };
  },
};

/** The workload as if it had rolled out the configuration in `view`. For a fork, whose Secrets have no values. */
export function withCurrentConfiguration(workload: AnyObject, view: Pick<View, 'of'>): AnyObject {
  const { annotations } = workload.metadata;
  if (annotations?.[seenAnnotation] === undefined) return workload;
  const now = configurationHash(workload as Workload, view) ?? annotations[seenAnnotation];
  return { ...workload, metadata: { ...workload.metadata, annotations: { ...annotations, [seenAnnotation]: now } } };
}

export function followsConfig({ metadata }: AnyObject): boolean {
  return metadata.annotations?.[followAnnotation] === 'true';
}

function rolledOut<Spec extends Workload['spec']>(spec: Spec, hash: string): Spec {
  const { metadata } = spec.template;
  const annotations = { ...metadata?.annotations, [hashAnnotation]: hash };
  return { ...spec, template: { ...spec.template, metadata: { ...metadata, annotations } } };
}

function workloadsUsing({ metadata }: AnyObject, kind: ConfigReference['kind'], view: View): readonly string[] {
  return workloadResources.flatMap((resource) =>
    view
      .of(resource)
      .list(metadata.namespace)
      .filter(followsConfig)
      .filter((workload) =>
        referencesOf(workload as Workload).some((each) => each.kind === kind && each.name === metadata.name),
      )
      .map((workload) => `${resource} ${objectKey(workload)}`),
  );
}

function referencesOf({ metadata, spec }: Workload, options = { withOptional: true }): readonly ConfigReference[] {
  if (spec.template.spec === undefined) return [];
  const { namespace = '' } = metadata;
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace }, spec: spec.template.spec };
  return podReferences(pod, options).filter(({ kind }) => kind === 'ConfigMap' || kind === 'Secret');
}

/**
 * A hash of the configuration. Undefined while a required object is missing, since it may be created soon. The uid of a
 * Secret is included as a salt, so that users who cannot read the Secret cannot use the hash to guess its contents.
 */
function configurationHash(workload: Workload, view: Pick<View, 'of'>): string | undefined {
  const contents: unknown[] = [];
  const needed = new Set(referencesOf(workload, { withOptional: false }).map(configKey));
  for (const reference of referencesOf(workload)) {
    const { kind, name, namespace } = reference;
    const at = keyOf(namespace, name);
    const found = kind === 'Secret' ? view.of(secrets).get(at) : view.of(configMaps).get(at);
    if (found === undefined && needed.has(configKey(reference))) return undefined;
    if (found === undefined) continue;
    const { data, metadata } = found;
    const binaryData = 'binaryData' in found ? found.binaryData : undefined;
    contents.push([kind === 'Secret' ? metadata.uid : '', name, data ?? {}, binaryData ?? {}]);
  }
  return podTemplateHash(contents);
}
