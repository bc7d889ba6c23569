import { isUtf8 } from 'node:buffer';
import {
  type ConfigSources,
  type Container,
  configValue,
  type EnvVarSource,
  importedVariables,
  type Pod,
} from '@berth/api';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from './config-store.ts';
import { type DownwardApiValues, fieldValue, resourceFieldValue } from './downward-value.ts';
import { expandVariables } from './variable-expansion.ts';

export interface EnvironmentSources {
  readonly config: ConfigView;
  readonly facts: DownwardApiValues;
  /** The values of the `fileKeyRef` sources. */
  readonly files?: ReadonlyMap<EnvVarSource, string>;
  /** The service environment variables. The container's own variables override them. */
  readonly services: ReadonlyMap<string, string>;
}

/**
 * A container's environment, in Kubernetes' order: `envFrom`, then `env`, then the services. `$(NAME)` can refer to
 * earlier variables and to service variables. Throws `CreateContainerConfigError` if a required source is missing.
 */
export function environmentOf(
  pod: Pod,
  container: Container,
  sources: EnvironmentSources,
): ReadonlyMap<string, string> {
  const variables = new Map<string, string>();
  for (const [name, value] of importedVariables(container, configSources(pod, sources.config)))
    variables.set(name, value);
  const lookUp = (name: string) => variables.get(name) ?? sources.services.get(name);
  for (const { name, value, valueFrom } of container.env ?? []) {
    if (valueFrom === undefined) {
      variables.set(name, expandVariables(value ?? '', lookUp));
      continue;
    }
    const given = referredValue(pod, container, valueFrom, sources);
    if (given !== undefined) variables.set(name, given);
  }
  for (const [name, value] of sources.services) if (!variables.has(name)) variables.set(name, value);
  return variables;
}

function referredValue(
  pod: Pod,
  container: Container,
  source: EnvVarSource,
  { config, facts, files }: EnvironmentSources,
): string | undefined {
  if (source.fileKeyRef !== undefined) return files?.get(source);
  if (source.fieldRef !== undefined) return fieldValue(pod, source.fieldRef.fieldPath, facts);
  if (source.resourceFieldRef !== undefined) {
    const { containerName } = source.resourceFieldRef;
    return resourceFieldValue(namedContainer(pod, containerName) ?? container, source.resourceFieldRef, facts);
  }
  return configValue(source, configSources(pod, config));
}

function configSources({ metadata: { namespace = '' } }: Pod, config: ConfigView): ConfigSources {
  return {
    namespace,
    dataOf(kind, name) {
      const found = config.get(kind, namespace, name);
      return found && (found.data ?? {});
    },
    decode: (text) => Buffer.from(text, 'base64').toString('utf8'),
    onMissing({ message }) {
      throw new PodStepError('CreateContainerConfigError', message);
    },
  };
}

/**
 * The variables from Secrets whose values are not valid UTF-8, which no container engine can pass on. `environment` is
 * the result of `environmentOf` for the same container. Variables that another value overrides are omitted.
 */
export function binaryVariables(
  pod: Pod,
  container: Container,
  config: ConfigView,
  environment: ReadonlyMap<string, string>,
): ReadonlyMap<string, Buffer> {
  const dataOf = (name = '') => config.get('Secret', pod.metadata.namespace ?? '', name)?.data ?? {};
  const imported = (container.envFrom ?? []).flatMap(({ prefix = '', secretRef }) =>
    Object.entries(dataOf(secretRef?.name)).map(([key, value]) => [prefix + key, value] as const),
  );
  const named = (container.env ?? []).flatMap(({ name, valueFrom }) => {
    const reference = valueFrom?.secretKeyRef;
    return reference === undefined ? [] : [[name, dataOf(reference.name)[reference.key] ?? ''] as const];
  });
  const found = [...imported, ...named].map(([name, value]) => [name, Buffer.from(value, 'base64')] as const);
  // A NUL byte terminates a variable, so the engine rejects such values.
  const isBinary = (bytes: Buffer): boolean => !isUtf8(bytes) && !bytes.includes(0);
  return new Map(found.filter(([name, bytes]) => isBinary(bytes) && environment.get(name) === bytes.toString('utf8')));
}

export function namedContainer(pod: Pod, name: string | undefined): Container | undefined {
  return [...(pod.spec.initContainers ?? []), ...pod.spec.containers].find((container) => container.name === name);
}
