import { type ApiObject, type ConfigMap, deepEqual, type PodSpec, type Secret, type Volume } from '@berth/api';
import { templateOf, type Workload, withPodAnnotations, withTemplate } from '@berth/compose';
import type { DeployContext } from './deploy-context.ts';

export type Content = (ConfigMap | Secret) & ApiObject;

/** The label on an immutable version of a config or secret. Its value is the name of the original object. */
const versionLabel = 'berth.dev/version-of';
/**
 * The pod annotation with the versions of external configs and secrets. A change replaces the pods, because programs
 * read their files at startup.
 */
const contentsAnnotation = 'berth.dev/contents';

const suffixLength = 8;

export function isContent(object: ApiObject): boolean {
  return object.kind === 'ConfigMap' || object.kind === 'Secret';
}

export function isVersion({ metadata }: ApiObject): boolean {
  return metadata.labels?.[versionLabel] !== undefined;
}

/** `Secret/password`. */
export function contentKey({ kind, metadata }: ApiObject): string {
  return `${kind}/${metadata.name}`;
}

/** The key of the object that a version is a copy of. */
export function plainKey({ kind, metadata }: ApiObject): string {
  return `${kind}/${metadata.labels?.[versionLabel]}`;
}

/** The keys of the ConfigMaps and Secrets that a pod of a stack mounts, imports or pulls images with. */
export function contentsOf(spec: PodSpec | undefined): readonly string[] {
  const keys = (spec?.imagePullSecrets ?? []).map(({ name }) => `Secret/${name}`);
  withRenamedContents(spec ?? { containers: [] }, (kind, name) => {
    keys.push(`${kind}/${name}`);
    return name;
  });
  return keys;
}

export interface VersionedContents {
  /** The immutable copies that the workloads mount. */
  readonly versions: readonly Content[];
  readonly workloads: readonly Workload[];
}

/**
 * Makes workloads mount an immutable copy of each config and secret of the stack, so that a rollback to an earlier pod template brings the earlier
 * content back. A copy with the same content is reused. The suffix of a new one is random: users who may see pods but not Secrets could check guesses
 * against a hash.
 */
export function withContentVersions(
  workloads: readonly Workload[],
  { present, wanted }: { readonly wanted: readonly Content[]; readonly present: readonly Content[] },
  { random }: DeployContext['world'],
): VersionedContents {
  const versions = new Map<string, Content>();
  const versionOf = (own: Content): Content => {
    const { labels, name = '', namespace = '' } = own.metadata;
    const marks = { ...labels, [versionLabel]: name };
    const same = present.find(
      (other) =>
        other.kind === own.kind && deepEqual(other.metadata.labels, marks) && deepEqual(dataOf(other), dataOf(own)),
    );
    const chosen = same?.metadata.name ?? `${name}-${random.uuid().slice(0, suffixLength)}`;
    return (
      versions.get(contentKey(own)) ?? { ...own, metadata: { name: chosen, namespace, labels: marks }, immutable: true }
    );
  };
  const converted = workloads.map((workload) => {
    const external = new Set<string>();
    const rename = (kind: string, name: string): string => {
      const key = `${kind}/${name}`;
      const own = wanted.find((object) => contentKey(object) === key);
      if (own !== undefined) versions.set(key, versionOf(own));
      else
        external.add(
          `${key}@${present.find((object) => contentKey(object) === key)?.metadata.resourceVersion ?? 'none'}`,
        );
      return versions.get(key)?.metadata.name ?? name;
    };
    const changed = withTemplate(workload, (template) =>
      template.spec ? { ...template, spec: withRenamedContents(template.spec, rename) } : template,
    );
    return withPodAnnotations(
      changed,
      external.size === 0 ? {} : { [contentsAnnotation]: [...external].sort().join(' ') },
    );
  });
  return { versions: [...versions.values()], workloads: converted };
}

/** The workload with the versions that these external configs and secrets have now. */
export function withExternalVersions(workload: Workload, changed: readonly ApiObject[]): Workload {
  const entries = templateOf(workload).metadata?.annotations?.[contentsAnnotation]?.split(' ');
  const current = entries?.map((entry) => {
    const object = changed.find((each) => entry.startsWith(`${contentKey(each)}@`));
    return object === undefined ? entry : `${contentKey(object)}@${object.metadata.resourceVersion}`;
  });
  return withPodAnnotations(workload, current === undefined ? {} : { [contentsAnnotation]: current.join(' ') });
}

export function dataOf(content: Content): readonly object[] {
  return [content.data ?? {}, ('binaryData' in content ? content.binaryData : undefined) ?? {}];
}

type Rename = (kind: string, name: string) => string;

function withRenamedContents(spec: PodSpec, rename: Rename): PodSpec {
  const containers = spec.containers.map((container) => {
    const envFrom = container.envFrom?.map((source) =>
      source.secretRef ? { ...source, secretRef: { name: rename('Secret', source.secretRef.name ?? '') } } : source,
    );
    return envFrom ? { ...container, envFrom } : container;
  });
  return { ...spec, containers, ...(spec.volumes && { volumes: spec.volumes.map((each) => renamed(each, rename)) }) };
}

function renamed(volume: Volume, rename: Rename): Volume {
  const { configMap, projected, secret } = volume;
  if (configMap !== undefined)
    return { ...volume, configMap: { ...configMap, name: rename('ConfigMap', configMap.name ?? '') } };
  if (secret !== undefined)
    return { ...volume, secret: { ...secret, secretName: rename('Secret', secret.secretName ?? '') } };
  if (projected?.sources === undefined) return volume;
  const sources = projected.sources.map((source) =>
    source.secret === undefined
      ? source
      : { secret: { ...source.secret, name: rename('Secret', source.secret.name ?? '') } },
  );
  return { ...volume, projected: { ...projected, sources } };
}
