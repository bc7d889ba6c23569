import {
  type ConfigSources,
  type Container,
  configValue,
  importedVariables,
  keyedFiles,
  type MissingConfig,
  type Pod,
  resources,
  type Volume,
} from '@berth/api';
import { resolveConfig } from '@berth/api/rollout';
import type { ObjectCache } from '@berth/registry';
import type { Withheld } from '../state/withheld.ts';

/** A variable, a file or the command of a container. */
export interface Setting {
  readonly container: string;
  readonly kind: 'variable' | 'file' | 'command';
  /** The name of the variable, or the path of the file. */
  readonly name: string;
  readonly text: string;
  /** No report may quote a part of the text. */
  readonly isSecret: boolean;
}

export interface PodConfig {
  readonly settings: readonly Setting[];
  /** What keeps the pod from starting. */
  readonly missing: readonly MissingConfig[];
}

interface Objects {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly withheld: Withheld;
}

const kinds = { ConfigMap: resources.configMaps, Secret: resources.secrets };

export function containersOf({ spec }: Pod): readonly Container[] {
  return [...(spec.initContainers ?? []), ...spec.containers];
}

/** What an agent would give to the containers of a pod. A withheld object is assumed to have every key. */
export function podConfig(pod: Pod, { cache, withheld }: Objects): PodConfig {
  const { namespace = '' } = pod.metadata;
  const missing: MissingConfig[] = [];
  const find: Find = (kind, name) =>
    resolveConfig(
      name,
      (wanted) => cache.of(kinds[kind].resource).get(`${namespace}/${wanted}`),
      () => [pod],
    );
  const sources: ConfigSources = {
    namespace,
    dataOf: (kind, name) => (find(kind, name) === undefined ? undefined : (find(kind, name)?.data ?? {})),
    decode: (text) => Buffer.from(text, 'base64').toString(),
    onMissing(each) {
      if (!withheld.has(kinds[each.kind].resource, namespace)) missing.push(each);
    },
  };
  const files = new Map(pod.spec.volumes?.map((volume) => [volume.name, filesOf(volume, sources, find)]));
  const settings = containersOf(pod).flatMap((container): readonly Setting[] => {
    const { args = [], command = [], name, volumeMounts = [] } = container;
    const mounted = volumeMounts.flatMap(({ mountPath, name: volume, subPath }) =>
      (files.get(volume) ?? [])
        .filter((file) => !subPath || file.name === subPath)
        .map((file) => ({ ...file, name: subPath ? mountPath : `${mountPath.replace(/\/$/, '')}/${file.name}` })),
    );
    const text = [...command, ...args].join(' ');
    const own = { kind: 'command', name: '', text, isSecret: false } as const;
    return [...variablesOf(container, sources), ...mounted, own].map((each) => ({ ...each, container: name }));
  });
  return { settings, missing };
}

type Part = Omit<Setting, 'container'>;
type Texts = Readonly<Record<string, string>>;
type Find = (
  kind: MissingConfig['kind'],
  name: string,
) => { readonly metadata: object; readonly data?: Texts; readonly binaryData?: Texts } | undefined;

function variablesOf({ env = [], envFrom = [], name: container }: Container, sources: ConfigSources): readonly Part[] {
  const variables = new Map<string, Part>();
  const set = (name: string, text: string, isSecret: boolean) =>
    variables.set(name, { kind: 'variable', name, text, isSecret });
  for (const source of envFrom)
    for (const [name, text] of importedVariables({ name: container, envFrom: [source] }, sources))
      set(name, text, source.secretRef !== undefined);
  for (const { name, value = '', valueFrom } of env)
    set(
      name,
      valueFrom === undefined ? value : (configValue(valueFrom, sources) ?? ''),
      valueFrom?.secretKeyRef !== undefined,
    );
  return [...variables.values()];
}

function filesOf(
  { configMap, name: volume, projected, secret }: Volume,
  sources: ConfigSources,
  find: Find,
): readonly Part[] {
  const parts = [
    { configMap, secret: secret && { ...secret, name: secret.secretName } },
    ...(projected?.sources ?? []),
  ];
  return parts.flatMap((part) => {
    const source = part.configMap ?? part.secret;
    if (source === undefined) return [];
    const { items, name = '', optional = false } = source;
    const kind = part.configMap === undefined ? 'Secret' : 'ConfigMap';
    const found = find(kind, name);
    const binary = Object.keys(found?.binaryData ?? {}).map((key) => [key, ''] as const);
    const data = found && new Map([...Object.entries(found.data ?? {}), ...binary]);
    const files = keyedFiles({ what: `${kind.toLowerCase()} "${name}"`, data, items, optional }, (why) =>
      sources.onMissing({ kind, name, message: data === undefined ? why : `the volume ${volume} ${why}` }),
    );
    return files.map(({ content, path }): Part => {
      const isSecret = kind === 'Secret';
      return { kind: 'file', name: path, text: isSecret ? sources.decode(content) : content, isSecret };
    });
  });
}
