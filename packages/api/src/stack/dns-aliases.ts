import type { ObjectMeta } from '../meta/v1/object-meta.ts';

/** On a Service: more names for it within its namespace, separated by commas. They may contain dots. */
export const dnsAliasesAnnotation = 'berth.dev/dns-aliases';

/** Leaves space for the namespace and the cluster domain. */
const aliasLengthMax = 160;

export function isDnsAlias(name: string): boolean {
  return name.length <= aliasLengthMax && name.split('.').every((label) => /^[a-z0-9][\w-]{0,62}$/.test(label));
}

export function dnsAliasesError(text: string): string | undefined {
  const names = text.split(',').map((name) => name.trim());
  if (names.every(isDnsAlias)) return undefined;
  return 'must be lower-case host names, separated by commas, such as "db.shop.internal"';
}

/** Empty when the annotation is not valid. */
export function dnsAliasesOf({ annotations }: ObjectMeta): readonly string[] {
  const text = annotations?.[dnsAliasesAnnotation];
  return text === undefined || dnsAliasesError(text) !== undefined ? [] : text.split(',').map((name) => name.trim());
}

/** On a pod: names, separated by commas, that resolve to the pod itself in its own containers. */
export const ownNamesAnnotation = 'berth.dev/own-names';

export function ownNamesOf({ annotations }: ObjectMeta): readonly string[] {
  return annotations?.[ownNamesAnnotation]?.split(',').filter(isDnsAlias) ?? [];
}

/** A pod's name as a host name, which has at most 63 characters. */
export function defaultHostname(podName: string): string {
  return podName.length <= 63 ? podName : podName.slice(0, 63).replace(/[-.]+$/, '');
}

/** A stack publishes the unready pods of a service for their peers. Other clients get them only if none is ready. */
export function prefersReadyPods({ labels }: ObjectMeta): boolean {
  return labels?.['berth.dev/stack'] !== undefined;
}
