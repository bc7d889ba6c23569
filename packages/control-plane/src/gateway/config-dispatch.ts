import { type ConfigKind, configKey, isSealed, type PersistentVolume, type Stored } from '@berth/api';
import { originalName } from '@berth/api/rollout';
import type { ObjectChange } from '@berth/registry';
import type { AgentSession } from './agent-session.ts';
import { configKinds } from './config-kinds.ts';
import { nodesOfVolume } from './node-assignment.ts';

const kindOfResource: ReadonlyMap<string, ConfigKind> = new Map(
  Object.entries(configKinds).map(([kind, { resource }]) => [resource, kind as ConfigKind]),
);

/** Passes the change of an object that pods can refer to, such as a Secret, to only the sessions that it concerns. */
export class ConfigDispatch {
  readonly #sessions: ReadonlyMap<string, AgentSession>;
  readonly #referring = new Map<string, Set<AgentSession>>();

  constructor(sessions: ReadonlyMap<string, AgentSession>) {
    this.#sessions = sessions;
  }

  referenceChanged(session: AgentSession, key: string, change: 'added' | 'removed'): void {
    const sessions = this.#referring.get(key) ?? new Set();
    if (change === 'added') this.#referring.set(key, sessions.add(session));
    else if (sessions.delete(session) && sessions.size === 0) this.#referring.delete(key);
  }

  dispatch({ after, before, key, resource }: ObjectChange): void {
    const kind = kindOfResource.get(resource);
    if (kind === undefined) return;
    const [name = '', namespace = ''] = key.split('/').reverse();
    for (const each of [originalName(before ?? after ?? { metadata: {} }) ?? [], name].flat()) {
      const reference = { kind, namespace, name: each };
      for (const session of [...(this.#referring.get(configKey(reference)) ?? [])]) session.configChanged(reference);
    }
    for (const nodeName of new Set([before, after].flatMap((object) => this.#nodesOf(kind, object)))) {
      if (kind === 'PersistentVolume') this.#sessions.get(nodeName)?.volumeChanged(name);
      else this.#sessions.get(nodeName)?.configChanged({ kind, namespace, name });
    }
  }

  /** The nodes that may need an object although none of their pods names it. */
  #nodesOf(kind: ConfigKind, object: ObjectChange['after']): readonly string[] {
    if (kind === 'PersistentVolume') return nodesOfVolume(object as Stored<PersistentVolume> | undefined);
    if (kind === 'PodCertificateRequest') return [nodeOf(object) ?? ''];
    return kind === 'ClusterTrustBundle' || (kind === 'Namespace' && isSealed(object))
      ? [...this.#sessions.keys()]
      : [];
  }
}

export function nodeOf(object: ObjectChange['after']): string | undefined {
  return (object?.['spec'] as { readonly nodeName?: string } | undefined)?.nodeName;
}
