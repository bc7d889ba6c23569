import type { ReachEnd } from '@berth/client';

const typePattern = /^(?:po|svc|deploy|sts|ds|rs|(?:pod|service|deployment|statefulset|daemonset|replicaset|job)s?)$/;

/**
 * Reads `[TYPE/][NAMESPACE/]NAME`, or any other form that the command takes. Of two parts, the first is a namespace if
 * it is not a type, or if it is among `namespaces`.
 */
export function reachEnd(text: string, usual: string, namespaces: readonly string[]): ReachEnd {
  const name = text.trim();
  const [first = '', second, third] = name.split('/');
  if (second === undefined) return { name, namespace: usual };
  if (third !== undefined) return { name: `${first}/${third}`, namespace: second };
  return typePattern.test(first) && !namespaces.includes(first)
    ? { name, namespace: usual }
    : { name: second, namespace: first };
}
