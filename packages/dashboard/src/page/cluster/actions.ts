import { type ApiObject, deepEqual, type PodTemplateSpec, type ReplicaSet, type Stored } from '@berth/api';
import { isAborted, marksOf, type RolloutStatus } from '@berth/api/rollout';
import { actOnRollout, type DeploymentName, found, type RolloutAction } from '@berth/client';
import type { Rolled, Rollout } from '../model/rollouts.ts';
import { ApiError, apiRequest } from './api-request.ts';
import { jsonClient } from './json-client.ts';
import { type KindName, pathOfKind } from './kinds.ts';
import { confirmedWrite } from './write-result.ts';

/** Identifies an object. */
export interface ObjectAt {
  readonly kind: KindName;
  readonly namespace?: string | undefined;
  readonly name: string;
}

export function pathOfObject({ kind, name, namespace }: ObjectAt): string {
  return `${pathOfKind(kind, namespace)}/${encodeURIComponent(name)}`;
}

/** Sets one field of `spec`, in an object or its subresource, unless another object has taken its name. */
export async function setSpecField(path: string, uid: string, field: string, value: boolean | number): Promise<void> {
  const body = { metadata: { uid }, spec: { [field]: value } };
  await confirmedWrite<unknown>(
    () => apiRequest(path, { method: 'PATCH', contentType: 'application/merge-patch+json', body }),
    async () => {
      const { spec } = await apiRequest<{ readonly spec?: Readonly<Record<string, unknown>> }>(path);
      // The server omits false and zero.
      return Number(spec?.[field] ?? 0) === Number(value);
    },
  );
}

/** Replaces the pod template that the user has seen. Throws if another client has changed it since. */
export async function setTemplate(
  rollout: Pick<Rollout, 'kind' | 'name' | 'namespace' | 'object'>,
  template: PodTemplateSpec,
): Promise<void> {
  const { metadata, spec } = rollout.object;
  const path = pathOfObject(rollout);
  const has = async (wanted: PodTemplateSpec): Promise<boolean> => {
    const live = await apiRequest<Rolled>(path);
    return live.metadata.uid === metadata.uid && deepEqual(live.spec.template, wanted);
  };
  const body = [
    { op: 'test', path: '/metadata/uid', value: metadata.uid },
    { op: 'test', path: '/spec/template', value: spec.template },
    { op: 'replace', path: '/spec/template', value: template },
  ];
  try {
    await confirmedWrite<unknown>(
      () => apiRequest(path, { method: 'PATCH', contentType: 'application/json-patch+json', body }),
      () => has(template),
    );
  } catch (error) {
    if (!(error instanceof ApiError) || (await has(spec.template).catch(() => true))) throw error;
    throw new Error(
      `Nothing was changed, because ${rollout.name} has got another template meanwhile. Check it and start again.`,
      { cause: error },
    );
  }
}

export async function changeCanary(
  deployment: DeploymentName,
  action: RolloutAction,
  seen: RolloutStatus,
): Promise<void> {
  const path = pathOfObject({ ...deployment, kind: 'replicasets', name: seen.replicaSet?.metadata.name ?? '' });
  await confirmedWrite<unknown>(
    () => actOnRollout(jsonClient(), deployment, action, seen),
    async () => {
      const set = await apiRequest<ReplicaSet>(path);
      if (action === 'abort') return isAborted(set);
      return marksOf(set).promoted === (action === 'promoteAll' ? 'all' : seen.canary?.state.step);
    },
  );
}

/** Undefined if the object does not exist. */
export async function lookUp(path: string): Promise<Stored<ApiObject> | undefined> {
  return await found<Stored<ApiObject>>(jsonClient(), path);
}
