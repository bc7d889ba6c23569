import { required } from '../../schema/field.ts';
import { embedded, flag, nested, quantity, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, environmentName, pathWithoutBacksteps } from '../../schema/text-formats.ts';
import { checkEnvFromSource, checkEnvVar } from './environment-validation.ts';
import { type LocalObjectReference, localObjectReference } from './object-reference.ts';

export interface ObjectFieldSelector {
  readonly apiVersion?: string;
  readonly fieldPath: string;
}

export const objectFieldSelector: Message<ObjectFieldSelector> = message({
  name: 'core.v1.ObjectFieldSelector',
  description: 'Selects a field of the pod.',
  atomic: true,
  fields: {
    apiVersion: text(1, 'The API version that fieldPath refers to.', { default: 'v1' }),
    fieldPath: required(text(2, "Path of the field, e.g. metadata.name, metadata.labels['app'], status.podIP.")),
  },
  fill(selector) {
    // Agents know only the current name of this field.
    if (selector.fieldPath === 'spec.host') selector.fieldPath = 'spec.nodeName';
  },
});

export interface ResourceFieldSelector {
  readonly containerName?: string;
  readonly resource: string;
  readonly divisor?: string;
}

export const resourceFieldSelector: Message<ResourceFieldSelector> = message({
  name: 'core.v1.ResourceFieldSelector',
  description: 'A request or limit of a container.',
  atomic: true,
  fields: {
    containerName: text(1, 'The name of the container. Required in volumes; defaults to this container in env.'),
    resource: required(text(2, 'The request or limit of cpu, memory or ephemeral-storage to expose, e.g. limits.cpu.')),
    divisor: quantity(3, 'The unit of the value, e.g. 1Mi. The result is rounded up.', { default: '0' }),
  },
});

export interface ConfigMapKeySelector extends LocalObjectReference {
  readonly key: string;
  readonly optional?: boolean;
}

const configMapKeySelector: Message<ConfigMapKeySelector> = message({
  name: 'core.v1.ConfigMapKeySelector',
  description: "Selects a key of a ConfigMap in the pod's namespace.",
  atomic: true,
  fields: {
    ...embedded(1, localObjectReference),
    key: required(text(2, 'The key to select.')),
    optional: flag(3, 'Whether the container can start if the ConfigMap or the key is missing.', {
      keepZero: true,
    }),
  },
});

export interface SecretKeySelector extends LocalObjectReference {
  readonly key: string;
  readonly optional?: boolean;
}

const secretKeySelector: Message<SecretKeySelector> = message({
  name: 'core.v1.SecretKeySelector',
  description: "Selects a key of a Secret in the pod's namespace.",
  atomic: true,
  fields: {
    ...embedded(1, localObjectReference),
    key: required(text(2, 'The key to select.')),
    optional: flag(3, 'Whether the container can start if the Secret or the key is missing.', {
      keepZero: true,
    }),
  },
});

interface FileKeySelector {
  readonly volumeName: string;
  readonly path: string;
  readonly key: string;
  readonly optional?: boolean;
}

const fileKeySelector: Message<FileKeySelector> = message({
  name: 'core.v1.FileKeySelector',
  description: "Selects a key of a file with lines of the form KEY='value'.",
  atomic: true,
  fields: {
    volumeName: required(text(1, 'The emptyDir volume that has the file.', { format: dnsLabel })),
    path: required(text(2, 'Path of the file within the volume.', { format: pathWithoutBacksteps })),
    key: required(text(3, 'The key to select.', { format: environmentName })),
    optional: flag(4, 'Whether the container can start if the file or the key is missing.', {
      keepZero: true,
      default: false,
    }),
  },
});

export interface EnvVarSource {
  readonly fieldRef?: ObjectFieldSelector;
  readonly resourceFieldRef?: ResourceFieldSelector;
  readonly configMapKeyRef?: ConfigMapKeySelector;
  readonly secretKeyRef?: SecretKeySelector;
  readonly fileKeyRef?: FileKeySelector;
}

const envVarSource: Message<EnvVarSource> = message({
  name: 'core.v1.EnvVarSource',
  description: "The source of a variable's value. Exactly one field must be set.",
  fields: {
    fieldRef: nested(1, 'A field of the pod.', objectFieldSelector),
    resourceFieldRef: nested(2, 'A request or limit of a container.', resourceFieldSelector),
    configMapKeyRef: nested(3, 'A key of a ConfigMap.', configMapKeySelector),
    secretKeyRef: nested(4, 'A key of a Secret.', secretKeySelector),
    fileKeyRef: nested(5, 'A key of a file, which is read before each start of the container.', fileKeySelector),
  },
});

export interface EnvVar {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: EnvVarSource;
}

export const envVar: Message<EnvVar> = message({
  name: 'core.v1.EnvVar',
  description: 'One environment variable of a container.',
  fields: {
    name: required(text(1, "The variable's name.")),
    value: text(2, 'The value. $(NAME) expands to a variable defined earlier; $$ is a literal $.'),
    valueFrom: nested(3, 'The source of the value. Cannot be combined with value.', envVarSource),
  },
  check: checkEnvVar,
});

export interface ConfigMapEnvSource extends LocalObjectReference {
  readonly optional?: boolean;
}

const configMapEnvSource: Message<ConfigMapEnvSource> = message({
  name: 'core.v1.ConfigMapEnvSource',
  description: 'Imports all keys of a ConfigMap as environment variables.',
  fields: {
    ...embedded(1, localObjectReference),
    optional: flag(2, 'Whether the container can start if the ConfigMap is missing.', { keepZero: true }),
  },
});

export interface SecretEnvSource extends LocalObjectReference {
  readonly optional?: boolean;
}

const secretEnvSource: Message<SecretEnvSource> = message({
  name: 'core.v1.SecretEnvSource',
  description: 'Imports all keys of a Secret as environment variables.',
  fields: {
    ...embedded(1, localObjectReference),
    optional: flag(2, 'Whether the container can start if the Secret is missing.', { keepZero: true }),
  },
});

export interface EnvFromSource {
  readonly prefix?: string;
  readonly configMapRef?: ConfigMapEnvSource;
  readonly secretRef?: SecretEnvSource;
}

export const envFromSource: Message<EnvFromSource> = message({
  name: 'core.v1.EnvFromSource',
  description: 'A source of environment variables. Exactly one of configMapRef and secretRef must be set.',
  fields: {
    prefix: text(1, 'A prefix for every variable name.', { format: environmentName }),
    configMapRef: nested(2, 'The ConfigMap to import.', configMapEnvSource),
    secretRef: nested(3, 'The Secret to import.', secretEnvSource),
  },
  check: checkEnvFromSource,
});
