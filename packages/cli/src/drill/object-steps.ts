import { applyOne, type ManifestObject, resolveResource, targetOf } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import type { Action, Manifest, Observation, StepEffect } from '@berth/scenario';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface ObjectStepContext {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
  emit(observation: Observation): void;
}

type ObjectAction = Action & { readonly kind: 'apply' | 'delete' | 'scale' };

/** Applies, deletes or scales objects through the API. A write that the server rejects becomes an effect. */
export async function writeObjects(context: ObjectStepContext, action: ObjectAction): Promise<readonly StepEffect[]> {
  const { client } = context;
  if (action.kind === 'apply') {
    const effects: StepEffect[] = [];
    for (const object of action.objects) effects.push(await applyObject(context, object, action.mode));
    return effects;
  }
  const { name, namespace = client.namespace, type } = action.object;
  const resource = resolveResource(await discover(client), type);
  const path = pathOf(resource, namespace, name);
  const subject = [resource.singular, ...(resource.namespaced ? [namespace] : []), name].join('/');
  const effect = await orRejected(subject, async () => {
    if (action.kind === 'scale') {
      const body = { spec: { replicas: action.replicas } };
      await client.json({ method: 'PATCH', path: `${path}/scale`, contentType: 'application/merge-patch+json', body });
      return { kind: 'changed', subject, detail: `${action.replicas} replicas` };
    }
    context.emit({ kind: 'removing', resource: resource.group === '' ? resource.plural : '', namespace, name });
    await client.json({ method: 'DELETE', path });
    return { kind: 'deleted', subject, detail: 'deleted' };
  });
  return [effect];
}

async function applyObject(context: ObjectStepContext, manifest: Manifest, mode: string): Promise<StepEffect> {
  const { client, terminal, world } = context;
  const object = manifest as ManifestObject;
  // An earlier object may have defined the kind.
  const target = targetOf(await discover(client), object, { asked: undefined, usual: client.namespace });
  const subject = [target.resource.singular, target.namespace ?? [], target.name].flat().join('/');
  return orRejected(subject, async () => {
    if (mode === 'server') {
      const path = pathOf(target.resource, target.namespace, target.name);
      const query = { fieldManager: 'berth-drill', force: true };
      await client.json({ method: 'PATCH', path, query, contentType: 'application/apply-patch+yaml', body: object });
      return { kind: 'changed', subject, detail: 'applied' };
    }
    const { outcome } = await applyOne({ client, terminal, options: { dryRun: false } }, world, object, target);
    return { kind: outcome === 'configured' ? 'changed' : outcome, subject, detail: outcome };
  });
}

function orRejected(subject: string, write: () => Promise<StepEffect>): Promise<StepEffect> {
  return write().catch((error: unknown) => {
    if (!(error instanceof ApiFailure)) throw error;
    return { kind: 'rejected', subject, detail: error.message };
  });
}
