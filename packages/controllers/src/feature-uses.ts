import {
  type ApiObject,
  engineSettingsPrefix,
  type Feature,
  features,
  type Kind,
  type Pod,
  parseEngineSettings,
  resources,
  supports,
} from '@berth/api';
import { hasNoNetwork, hasParts, isReleaseFinished } from '@berth/api/stack';
import type { View } from './controller.ts';

interface StoredUse {
  readonly kind: Pick<Kind, 'kind' | 'resource'>;
  /** Truthy if the object uses the feature. */
  value(object: ApiObject): unknown;
  /** Admission rejects a new value at this field while a server lacks the feature. */
  readonly field: string;
}

/** The objects that use each feature. */
export const usedBy: Readonly<Record<Feature, readonly StoredUse[]>> = {
  importReleases: [
    use(
      resources.stackReleases,
      (each) => !isReleaseFinished(each) && each.status?.importedClaim !== undefined,
      'spec',
    ),
  ],
  // An earlier agent refuses the annotation, and creates no container.
  fileDelivery: [use(resources.pods, deliversFiles, 'metadata.annotations')],
  noNetwork: [use(resources.pods, ({ metadata }) => hasNoNetwork(metadata), 'metadata.annotations')],
  hostFiles: [],
  // An earlier agent would run a health check or a hook without its values.
  privateValues: [use(resources.pods, hasPrivateCommands, 'spec.containers')],
  targetOwners: [],
  dataComparisons: [],
  stackTimelines: [],
  trafficWatches: [],
};

/** The features in use that a version lacks, each with the names of its objects. */
export function lostFeatures(
  view: Pick<View, 'of'>,
  version: string,
): readonly (readonly [Feature, readonly string[]])[] {
  return (Object.keys(features) as Feature[]).flatMap((feature) => {
    if (supports(version, feature)) return [];
    const names = usedBy[feature].flatMap(({ kind, value }) => {
      const objects = view.of(kind.resource).list().filter(value);
      return objects.map(
        ({ metadata: { name, namespace } }) => `${kind.kind} ${namespace ? `${namespace}/` : ''}${name}`,
      );
    });
    return names.length === 0 ? [] : [[feature, [...new Set(names)].sort()] as const];
  });
}

function deliversFiles({ metadata }: ApiObject): boolean {
  const settings = Object.entries(metadata.annotations ?? {}).filter(([key]) => key.startsWith(engineSettingsPrefix));
  return settings.some(([, text]) => parseEngineSettings(text)?.files !== undefined);
}

function use<T extends ApiObject>(kind: Kind<T>, value: (object: T) => unknown, field: string): StoredUse {
  return { kind, value, field };
}

function hasPrivateCommands({ metadata, spec }: Pod): boolean {
  const importing = spec.containers.filter(({ envFrom }) => envFrom !== undefined);
  const handlers = importing.map(({ lifecycle, readinessProbe }) => [lifecycle, readinessProbe, metadata.annotations]);
  return hasParts(JSON.stringify(handlers));
}
