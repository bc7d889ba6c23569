import { isCopyNamespace, type Pod } from '@berth/api';
import type { ConfigView } from './config-store.ts';

/** Whether the pod belongs to a copy of a stack. Servers send the Namespace of such a pod before the pod. */
export function isCopyPod({ metadata }: Pod, config: ConfigView): boolean {
  return isCopyNamespace(config.get('Namespace', '', metadata.namespace ?? ''));
}
