import type { Container } from '../core/v1/container.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';

/** The pod or pod template to check. */
export interface CheckedPod {
  readonly annotations: Readonly<Record<string, string>>;
  readonly spec: PodSpec;
}

/** One restriction of a Pod Security level. */
export interface PodCheck {
  /** The short name of the violation in messages. */
  readonly reason: string;
  /** The Kubernetes minor versions that added and removed the check. */
  readonly since?: number;
  readonly until?: number;
  /**
   * Describes the violation, or returns undefined if there is none. `version` is the minor version whose rules apply.
   */
  find(pod: CheckedPod, version: number): string | undefined;
}

export type SecurityContext = NonNullable<Container['securityContext']>;
export type PodSecurityContext = NonNullable<PodSpec['securityContext']>;

export function containersOf({
  containers,
  ephemeralContainers = [],
  initContainers = [],
}: PodSpec): readonly Container[] {
  return [...initContainers, ...containers, ...(ephemeralContainers as readonly Container[])];
}

/** `container "a"`, `containers "a", "b"` */
export function counted(noun: string, names: readonly string[]): string {
  return `${plural(noun, names)} ${quoted(names)}`;
}

export function plural(noun: string, items: readonly unknown[]): string {
  return items.length === 1 ? noun : `${noun}s`;
}

export function quoted(texts: Iterable<string>): string {
  return [...texts].map((text) => `"${text}"`).join(', ');
}

export function sorted(texts: Iterable<string>): readonly string[] {
  return [...new Set(texts)].toSorted();
}

/** Returns the names of the containers that satisfy a predicate. */
export function containersWhere({ spec }: CheckedPod, holds: (container: Container) => boolean): readonly string[] {
  return containersOf(spec)
    .filter(holds)
    .map(({ name }) => name);
}

/** Where a forbidden value is set: on the pod, on some of its containers, or both. */
export interface Setters {
  /** For example `pod and container "a"`. Undefined if no forbidden value is set. */
  readonly text: string | undefined;
  readonly values: readonly string[];
}

/** Checks one field in the security contexts of the pod and its containers. */
export function settersOf(
  { spec }: CheckedPod,
  read: (context: SecurityContext | PodSecurityContext) => string | undefined,
  isAllowed: (value: string) => boolean,
): Setters {
  const badValue = (context: SecurityContext | PodSecurityContext | undefined): string | undefined => {
    const value = context === undefined ? undefined : read(context);
    return value === undefined || isAllowed(value) ? undefined : value;
  };
  const ofPod = badValue(spec.securityContext);
  const bad = containersOf(spec).flatMap(({ name, securityContext }) => {
    const value = badValue(securityContext);
    return value === undefined ? [] : [{ name, value }];
  });
  const names = bad.map(({ name }) => name);
  const who = [...(ofPod === undefined ? [] : ['pod']), ...(bad.length === 0 ? [] : [counted('container', names)])];
  const values = sorted([...(ofPod === undefined ? [] : [ofPod]), ...bad.map(({ value }) => value)]);
  return { text: who.length === 0 ? undefined : who.join(' and '), values };
}

/** Since 1.25, Windows pods are exempt from checks of Linux-only settings. */
export function isExemptWindows({ spec }: CheckedPod, version: number): boolean {
  return version >= 25 && spec.os?.name === 'windows';
}

/** Since 1.35, some checks are relaxed for pods in a user namespace, where root is unprivileged on the host. */
export function usesUserNamespace({ spec }: CheckedPod, version: number): boolean {
  return version >= 35 && spec.hostUsers === false;
}
