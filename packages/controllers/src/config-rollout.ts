import {
  type ApiObject,
  type ConfigReference,
  configKey,
  type PodTemplateSpec,
  podReferences,
  podTemplateHash,
  resources,
  type Stored,
  sameValue,
} from '@berth/api';
import {
  configHashAnnotation,
  followsConfig,
  isAborted,
  retainedName,
  revisionTemplate,
  type ServingRevisions,
  sameTemplate,
  type WorkloadRevision,
  withConfigHash,
  withWorkloadMarks,
  workloadMarksOf,
} from '@berth/api/rollout';
import type { AnyObject, Controller, Plan, View } from './controller.ts';
import { keyOf, objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';
import { revisionsOf } from './revision-history.ts';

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
    if (found === undefined || isDeleting(found) || !followsConfig(found) || workloadMarksOf(found).isRestoring)
      return { writes: [] };
    const workload = found as Workload;
    const object = followed(workload, view);
    if (sameValue(object, workload)) return { writes: [] };
    const [restart, before] = [object, workload].map((each) => workloadMarksOf(each).stableHash);
    const hasChanged = object.spec !== workload.spec || (restart ?? before) !== before;
    const message = 'Started a rollout because a referenced ConfigMap or Secret changed';
    const event = { about: workload, type: 'Normal', reason: 'ConfigurationChanged', message } as const;
    return { writes: [{ kind: 'update', resource, object, ...(hasChanged ? { event } : {}) }] };
  },
};

/** The workload with the present configuration recorded, and with a restart if that has changed. */
function followed(workload: Workload, view: View): Workload {
  const { spec } = workload;
  const { configSeen, configSources, stableHash, stableSeen } = workloadMarksOf(workload);
  // The initial configuration needs no restart. Neither does a template that refers to different objects: that change
  // causes its own rollout.
  const seenBy = (each: Workload) => ((configSources ?? sourcesOf(each)) === sourcesOf(each) ? configSeen : undefined);
  const now = configurationHash(workload, view);
  const own = now === undefined ? {} : { configSeen: now, configSources: sourcesOf(workload) };
  const hasChanged = now !== undefined && (seenBy(workload) ?? now) !== now;
  const rolledOut = {
    ...withWorkloadMarks(workload, { ...own, stableSeen: undefined, stableHash: undefined }),
    spec: hasChanged ? { ...spec, template: withConfigHash(spec.template, now) } : spec,
  };
  const serving = revisionsOf(workload, view);
  const stable = servedInstead(workload, serving);
  if (stable === undefined) return rolledOut;
  const before = stableSeen ?? seenBy(stable);
  const stableNow = configurationHash(stable, view, { withCopies: true }) ?? before;
  // A tool may apply an aborted template again while the stable one restarts. That restart still has to finish.
  const isInterrupted =
    hashOf(spec.template) === stableNow &&
    ![serving.stable, serving.rejected].some((each) => each && hashOf(revisionTemplate(each)) === stableNow);
  const isRestarted = isInterrupted || (before ?? stableNow) !== stableNow;
  // The change may correct a configuration that came with the failed template, or that only this template reads.
  const mayCorrect = !isRestarted || (serving.isConfigRejected && stableHash === undefined);
  if (hasChanged && mayCorrect && !isAborted(serving.rejected)) return rolledOut;
  return withWorkloadMarks(workload, {
    ...own,
    stableSeen: stableNow,
    stableHash: isRestarted ? stableNow : stableHash,
  });
}

/** The workload with its stable template, if the user's own template is rejected. */
function servedInstead(
  workload: Workload,
  { rejected, stable }: ServingRevisions<WorkloadRevision>,
): Workload | undefined {
  const template = rejected && stable && revisionTemplate(stable);
  if (template === undefined || sameTemplate(template, workload.spec.template, [configHashAnnotation]))
    return undefined;
  return { ...workload, spec: { template } };
}

function hashOf({ metadata }: PodTemplateSpec): string | undefined {
  return metadata?.annotations?.[configHashAnnotation];
}

function sourcesOf(workload: Workload): string {
  return podTemplateHash(referencesOf(workload).map(configKey));
}

/** The workload as if it had rolled out the configuration in `view`. For a fork, whose Secrets have no values. */
export function withCurrentConfiguration(workload: AnyObject, view: Pick<View, 'of'>): AnyObject {
  const { configSeen, stableSeen } = workloadMarksOf(workload);
  if (configSeen === undefined) return workload;
  const own = workload as Workload;
  const stable = stableSeen === undefined ? undefined : servedInstead(own, revisionsOf(own, view));
  return withWorkloadMarks(workload, {
    configSeen: configurationHash(own, view) ?? configSeen,
    stableSeen: (stable && configurationHash(stable, view, { withCopies: true })) ?? stableSeen,
  });
}

function workloadsUsing({ metadata }: AnyObject, kind: ConfigReference['kind'], view: View): readonly string[] {
  return workloadResources.flatMap((resource) =>
    view
      .of(resource)
      .list(metadata.namespace)
      .filter(followsConfig)
      .filter(
        (workload) =>
          // The stable revision may refer to other objects than the spec.
          workloadMarksOf(workload).stableSeen !== undefined ||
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
function configurationHash(
  workload: Workload,
  view: Pick<View, 'of'>,
  { withCopies = false } = {},
): string | undefined {
  const contents: unknown[] = [];
  const needed = new Set(referencesOf(workload, { withOptional: false }).map(configKey));
  for (const reference of referencesOf(workload)) {
    const { kind, name, namespace } = reference;
    const objects = kind === 'Secret' ? view.of(secrets) : view.of(configMaps);
    const found =
      objects.get(keyOf(namespace, name)) ??
      (withCopies ? objects.get(keyOf(namespace, retainedName(name))) : undefined);
    if (found === undefined && needed.has(configKey(reference))) return undefined;
    if (found === undefined) continue;
    const { data, metadata } = found;
    const binaryData = 'binaryData' in found ? found.binaryData : undefined;
    contents.push([kind === 'Secret' ? metadata.uid : '', name, data ?? {}, binaryData ?? {}]);
  }
  return podTemplateHash(contents);
}
