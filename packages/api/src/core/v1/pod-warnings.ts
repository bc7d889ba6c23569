import type { ApiObject } from '../../kind/api-object.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { checkDnsLabel, checkLabelValue } from '../../text/name-format.ts';
import type { Container, ContainerPort } from './container.ts';
import type { ResourceRequirements } from './container-resources.ts';
import type { EnvVar } from './environment.ts';
import type { NodeSelectorTerm } from './node-affinity.ts';
import type { PodAffinityTerm } from './pod-affinity.ts';
import type { PodSpec } from './pod-spec.ts';
import { isFractional } from './resource-validation.ts';

// Warnings for pods and templates. They use Kubernetes' wording because tools match on it.

/** Deprecated node labels. */
const oldNodeLabels: Readonly<Record<string, string>> = {
  'beta.kubernetes.io/arch': 'deprecated since v1.14; use "kubernetes.io/arch" instead',
  'beta.kubernetes.io/os': 'deprecated since v1.14; use "kubernetes.io/os" instead',
  'beta.kubernetes.io/instance-type': 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
  'failure-domain.beta.kubernetes.io/region': 'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  'failure-domain.beta.kubernetes.io/zone': 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
};

/** Returns the warning for a deprecated node label. */
function adviceOn(label: string): string | undefined {
  if (label === 'node-role.kubernetes.io/master') return 'use "node-role.kubernetes.io/control-plane" instead';
  return Object.hasOwn(oldNodeLabels, label) ? oldNodeLabels[label] : undefined;
}

const oldAnnotations: readonly (readonly [prefix: string, text: string])[] = [
  ['scheduler.alpha.kubernetes.io/critical-pod', 'non-functional in v1.16+; use the "priorityClassName" field instead'],
  ['security.alpha.kubernetes.io/sysctls', 'non-functional in v1.11+; use the "sysctls" field instead'],
  ['security.alpha.kubernetes.io/unsafe-sysctls', 'non-functional in v1.11+; use the "sysctls" field instead'],
  ['seccomp.security.alpha.kubernetes.io/pod', 'non-functional in v1.27+; use the "seccompProfile" field instead'],
  [
    'container.seccomp.security.alpha.kubernetes.io/',
    'non-functional in v1.27+; use the "seccompProfile" field instead',
  ],
  [
    'container.apparmor.security.beta.kubernetes.io/',
    'deprecated since v1.30; use the "appArmorProfile" field instead',
  ],
];

export function warnOfPodAnnotations({ metadata }: { readonly metadata?: ObjectMeta }, warnings: WarningList): void {
  for (const key of Object.keys(metadata?.annotations ?? {})) {
    const text = oldAnnotations.find(([prefix]) =>
      prefix.endsWith('/') ? key.startsWith(prefix) : key === prefix,
    )?.[1];
    if (text !== undefined) warnings.add(`metadata.annotations[${key}]`, text);
  }
}

export function warnOfPodSpec(spec: PodSpec, warnings: WarningList): void {
  for (const key of Object.keys(spec.nodeSelector ?? {})) warnings.addIf(`nodeSelector[${key}]`, adviceOn(key));
  if ((spec.terminationGracePeriodSeconds ?? 0) < 0)
    warnings.add('terminationGracePeriodSeconds', 'must be >= 0; negative values are invalid and will be treated as 1');
  warnOfPorts(spec, warnings);
  const aliases = spec.hostAliases?.map(({ ip }) => ip) ?? [];
  for (const [index, ip] of repeated(aliases)) warnings.add(`hostAliases[${index}].ip`, `duplicate ip "${ip}"`);
  warnOfPullSecrets(spec.imagePullSecrets?.map(({ name = '' }) => name) ?? [], warnings);
}

export function warnOfNodeSelectorTerm({ matchExpressions = [] }: NodeSelectorTerm, warnings: WarningList): void {
  for (const [index, { key, operator, values = [] }] of matchExpressions.entries()) {
    if (operator === 'In' || operator === 'NotIn')
      for (const [at, value] of values.entries())
        warnings.addIf(`matchExpressions[${index}].values[${at}]`, checkLabelValue(value));
    const advice = adviceOn(key);
    if (advice !== undefined) warnings.add(`matchExpressions[${index}].key`, `${key} is ${advice}`);
  }
}

/** For terms of pod affinity, and for spread constraints. */
export function warnOfTopology(
  { topologyKey, labelSelector: selector }: Pick<PodAffinityTerm, 'topologyKey' | 'labelSelector'>,
  warnings: WarningList,
): void {
  const advice = adviceOn(topologyKey);
  if (advice !== undefined) warnings.add('topologyKey', `${topologyKey} is ${advice}`);
  if (selector === undefined) warnings.add('labelSelector', 'a null labelSelector results in matching no pod');
}

/** For pods, and for the kinds that name their pods after themselves. */
export function warnOfPodNames({ metadata: { name = '' } }: ApiObject, warnings: WarningList): void {
  if (checkDnsLabel(name) !== undefined)
    warnings.add(
      'metadata.name',
      'this is used in Pod names and hostnames, which can result in surprising behavior; a DNS label is recommended',
    );
}

/** More port warnings would not help, and comparing all pairs of ports would be slow. */
const portsComparedMax = 200;

/** The containers of a pod share one network. */
function warnOfPorts(spec: PodSpec, warnings: WarningList): void {
  const ports = (['initContainers', 'containers'] as const)
    .flatMap((list) =>
      (spec[list] ?? []).flatMap(({ ports = [] }, at) =>
        ports.map((port, index) => ({ ...port, field: `${list}[${at}].ports[${index}]` })),
      ),
    )
    .slice(0, portsComparedMax);
  for (const [index, port] of ports.entries()) {
    if (port.hostIP !== undefined && port.hostPort === undefined)
      warnings.add(port.field, 'hostIP set without hostPort');
    for (const other of ports.slice(0, index)) {
      const conflict = conflictOf(port, other);
      if (conflict !== undefined)
        warnings.add(port.field, `${conflict} port definition with ${warnings.pathOf(other.field)}`);
    }
    const named = port.name === undefined ? undefined : ports.find(({ name }) => name === port.name);
    if (named === undefined || named === port) continue;
    const first = warnings.pathOf(named.field);
    warnings.add(
      port.field,
      `duplicate port name "${port.name}" with ${first}, services and probes that select ports by name will use ${first}`,
    );
  }
}

function conflictOf(port: ContainerPort, other: ContainerPort): string | undefined {
  if (port.containerPort !== other.containerPort || port.protocol !== other.protocol) return undefined;
  if (port.hostPort !== other.hostPort)
    return port.hostPort === undefined || other.hostPort === undefined ? 'overlapping' : undefined;
  if (port.hostIP === other.hostIP) return 'duplicate';
  return port.hostIP === undefined || other.hostIP === undefined ? 'dangerously ambiguous' : undefined;
}

function warnOfPullSecrets(names: readonly string[], warnings: WarningList): void {
  for (const [index, name] of names.entries())
    if (name === '') warnings.add(`imagePullSecrets[${index}].name`, 'invalid empty name ""');
  for (const [index, name] of repeated(names))
    if (name !== '') warnings.add(`imagePullSecrets[${index}].name`, `duplicate name "${name}"`);
}

export function warnOfContainer({ env = [] }: Container, warnings: WarningList): void {
  const variables = new Set<string>();
  env.forEach((variable, index) => {
    if (variables.has(variable.name) && !buildsOnItself(variable)) {
      const text = `hides previous definition of "${variable.name}", which may be dropped when using apply`;
      warnings.add(`env[${index}]`, text);
    }
    variables.add(variable.name);
  });
}

/** `PATH=$(PATH):/more` needs the definition before it. */
function buildsOnItself({ name, value = '' }: EnvVar): boolean {
  const reference = `$(${name})`;
  return value !== reference && value.includes(reference);
}

export function warnOfResources({ limits = {}, requests = {} }: ResourceRequirements, warnings: WarningList): void {
  for (const [field, amounts] of Object.entries({ limits, requests }))
    for (const name of ['memory', 'ephemeral-storage', 'storage']) {
      const amount = amounts[name];
      if (amount !== undefined && isFractional(amount))
        warnings.add(`${field}[${name}]`, `fractional byte value "${amount}" is invalid, must be an integer`);
    }
}

/** Returns the values that repeat an earlier value, with their indexes. */
function repeated(values: readonly string[]): readonly (readonly [index: number, value: string])[] {
  return repeatedIndexes(values).map((index) => [index, values[index] as string]);
}
