import { isIpv4 } from '@berth/api';

/**
 * Converts an end of a connection to the form that the API takes. Users write an address, `ingress`, or
 * `[TYPE/][NAMESPACE/]NAME`. The type is `pod` or `service`; a bare source is a pod, and a bare destination a Service.
 */
export function reachEnd(role: 'source' | 'destination', text: string, namespace: string): string {
  const trimmed = text.trim();
  if (isIpv4(trimmed)) return trimmed;
  if (role === 'source' && trimmed === 'ingress') return 'proxy';
  const parts = trimmed.split('/');
  const hasType = parts.length > 1 && ['pod', 'service'].includes(parts[0] ?? '');
  const type = hasType ? parts.shift() : role === 'source' ? 'pod' : 'service';
  return [type, ...(parts.length === 1 ? [namespace] : []), ...parts].join('/');
}
