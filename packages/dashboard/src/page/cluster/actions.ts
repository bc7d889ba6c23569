import { apiRequest } from './api-request.ts';
import { type KindName, pathOfKind } from './kinds.ts';

/** Identifies an object. */
export interface ObjectAt {
  readonly kind: KindName;
  readonly namespace?: string | undefined;
  readonly name: string;
}

export function pathOfObject({ kind, name, namespace }: ObjectAt): string {
  return `${pathOfKind(kind, namespace)}/${encodeURIComponent(name)}`;
}

const patchTypes = {
  merge: 'application/merge-patch+json',
  json: 'application/json-patch+json',
  strategic: 'application/strategic-merge-patch+json',
} as const;

/** Patches an object as the signed-in user. */
export async function patchObject(at: ObjectAt, form: keyof typeof patchTypes, body: unknown): Promise<void> {
  await apiRequest(pathOfObject(at), { method: 'PATCH', contentType: patchTypes[form], body });
}

/** Replaces all replicas with a rollout, like `kubectl rollout restart`. */
export async function restart(at: ObjectAt, nowMs: number): Promise<void> {
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date(nowMs).toISOString() };
  await patchObject(at, 'merge', { spec: { template: { metadata: { annotations } } } });
}
