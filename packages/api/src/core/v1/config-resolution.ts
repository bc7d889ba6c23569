import type { Container } from './container.ts';
import type { EnvVarSource } from './environment.ts';
import type { KeyToPath } from './volume-configuration.ts';

// How a pod gets variables and files from ConfigMaps and Secrets. Agents and plans share it. The messages are those of
// the kubelet, which tools match on.

export interface MissingConfig {
  readonly kind: 'ConfigMap' | 'Secret';
  readonly name: string;
  readonly message: string;
}

export interface ConfigSources {
  readonly namespace: string;
  /** The field `data` of an object in the namespace. Undefined if the object does not exist. */
  dataOf(kind: MissingConfig['kind'], name: string): Readonly<Record<string, string>> | undefined;
  /** The text of a Secret's value. */
  decode(base64: string): string;
  /** Called for a required object or key that does not exist. If it returns, the variable is left out. */
  onMissing(missing: MissingConfig): void;
}

/** The variables of `envFrom`, in their order. */
export function* importedVariables(container: Container, sources: ConfigSources): Generator<[string, string]> {
  for (const { prefix = '', configMapRef, secretRef } of container.envFrom ?? [])
    for (const kind of ['ConfigMap', 'Secret'] as const) {
      const { name, optional } = (kind === 'Secret' ? secretRef : configMapRef) ?? {};
      if (name === undefined) continue;
      const data = sources.dataOf(kind, name);
      if (data === undefined && optional !== true) sources.onMissing(missingObject(kind, name));
      for (const [key, value] of Object.entries(data ?? {}))
        yield [prefix + key, kind === 'Secret' ? sources.decode(value) : value];
    }
}

/** The value of a `configMapKeyRef` or `secretKeyRef`. */
export function configValue(
  { configMapKeyRef, secretKeyRef }: EnvVarSource,
  sources: ConfigSources,
): string | undefined {
  const reference = configMapKeyRef ?? secretKeyRef;
  if (reference === undefined) return undefined;
  const { key, name = '', optional } = reference;
  const kind = configMapKeyRef === undefined ? 'Secret' : 'ConfigMap';
  const data = sources.dataOf(kind, name);
  const value = data?.[key];
  if (value !== undefined) return kind === 'Secret' ? sources.decode(value) : value;
  if (optional === true) return undefined;
  const message = `couldn't find key ${key} in ${kind} ${sources.namespace}/${name}`;
  sources.onMissing(data === undefined ? missingObject(kind, name) : { kind, name, message });
  return undefined;
}

function missingObject(kind: MissingConfig['kind'], name: string): MissingConfig {
  return { kind, name, message: `${kind.toLowerCase()} "${name}" not found` };
}

/** A volume, or a source of a projected one, that is made from the keys of an object. */
export interface KeyedVolume<Content> {
  /** For messages, e.g. `configmap "web"`. */
  readonly what: string;
  /** Undefined when the object does not exist. */
  readonly data: ReadonlyMap<string, Content> | undefined;
  readonly items: readonly KeyToPath[] | undefined;
  readonly optional: boolean;
}

/** All keys as files, or those that `items` name. If `onMissing` returns, the file is left out. */
export function keyedFiles<Content>(
  { data, items = [], optional, what }: KeyedVolume<Content>,
  onMissing: (message: string) => void,
): readonly (KeyToPath & { readonly content: Content })[] {
  if (data === undefined && !optional) onMissing(`${what} not found`);
  if (data === undefined) return [];
  if (items.length === 0) return [...data].map(([key, content]) => ({ key, path: key, content }));
  return items.flatMap((item) => {
    const content = data.get(item.key);
    if (content === undefined && !optional)
      onMissing(`references non-existent ${what.startsWith('secret') ? 'secret' : 'config'} key: ${item.key}`);
    return content === undefined ? [] : [{ ...item, content }];
  });
}
