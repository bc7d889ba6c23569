import { pod } from '@berth/api';
import { createErrors } from './created-object.ts';

export const metadata = { name: 'web', namespace: 'default' } as const;
export const labels = { app: 'web' } as const;
export const container = { name: 'web', image: 'nginx:1' } as const;
export const template: { readonly metadata: object; readonly spec: object } = {
  metadata: { labels },
  spec: { containers: [container] },
};
/** What all workloads have in their spec. */
export const workload: object = { selector: { matchLabels: labels }, template };
export const ports: readonly object[] = [{ port: 80 }];

/** The validation errors of a pod that is valid except for these fields of its spec. */
export function errorsOf(spec: object): readonly string[] {
  return createErrors(pod, { metadata, spec: { containers: [container], ...spec } });
}
