import {
  type ApiObject,
  agentLacks,
  type Feature,
  type FieldErrorList,
  features,
  type NodeStatus,
  type PodSpec,
  resources,
  supports,
} from '@berth/api';
import { isSealed } from '@berth/api/internal';
import { isFromTemplate, podSpecPaths, podUses, usedBy, type View } from '@berth/controllers';
import type { AdmissionStep } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import { readServerRecords } from '../cluster/server-records.ts';
import { UpgradeRecord } from './upgrade-record.ts';

type EarlierServers = (feature: Feature) => readonly string[];

/** The members that lack a feature now, or will after a running downgrade or the rollback of an unhealthy build. */
async function earlierServers(store: Store, ownName: string, world: World): Promise<EarlierServers> {
  const { upgrade } = await new UpgradeRecord(store, world).state('local');
  const { members } = store.status();
  const records = (await readServerRecords(store)).filter(({ name }) => members.some((each) => each.name === name));
  return (feature) =>
    records.flatMap(({ build, name }) => {
      const key = `server/${name}`;
      const versions = name === ownName ? [] : [build?.version];
      if (upgrade?.active.includes(key)) versions.push(upgrade.build.version, ...(upgrade.from ?? ['0.2.0']));
      if (upgrade?.phase === 'running' && upgrade.waiting.includes(key)) versions.push(upgrade.build.version);
      return versions.every((version) => supports(version, feature)) ? [] : name;
    });
}

export async function commonFeatures(store: Store, ownName: string, world: World): Promise<readonly Feature[]> {
  const lacking = await earlierServers(store, ownName, world);
  return (Object.keys(features) as Feature[]).filter((feature) => lacking(feature).length === 0);
}

/** For controllers, which cannot wait: uses the last result of `earlierServers` if it is recent, and reads it again. */
export function recentEarlierServers(store: Store, ownName: string, world: World): NonNullable<View['earlierServers']> {
  let askedMs = Number.NEGATIVE_INFINITY;
  let known: { readonly lacking: EarlierServers; readonly atMs: number } | undefined;
  return (feature) => {
    const atMs = world.clock.monotonicMs();
    if (atMs - askedMs >= 1_000) {
      askedMs = atMs;
      earlierServers(store, ownName, world)
        .then((lacking) => {
          known = { lacking, atMs };
        })
        .catch(() => undefined);
    }
    return known !== undefined && atMs - known.atMs < 10_000 ? known.lacking(feature) : 'unknown';
  };
}

/** Rejects a new use of a feature while a server lacks it, or an agent that would have to apply it to a pod. */
export function featureAdmission(store: Store, ownName: string, world: World, cache?: Pick<View, 'of'>): AdmissionStep {
  const uses = (Object.keys(features) as Feature[]).flatMap((feature) =>
    usedBy[feature].flatMap((use) => ('field' in use && use.field ? { ...use, field: use.field, feature } : [])),
  );
  const checkServers = async (feature: Feature, field: string, errors: FieldErrorList): Promise<void> => {
    const names = (await earlierServers(store, ownName, world))(feature).join(', ');
    if (names !== '') errors.forbidden(field, refusal(`a server of an earlier release (${names})`, feature, 'servers'));
  };
  const checkAgents = (feature: Feature, field: string, errors: FieldErrorList, nodeName?: string): void => {
    const nodes = cache?.of(resources.nodes);
    const node = (nodeName ? [nodes?.get(nodeName)] : nodes?.list())?.find((each) => agentLacks(each, feature));
    if (node) errors.forbidden(field, refusal(`the agent of node ${node.metadata.name}`, feature, 'agents'));
  };
  return {
    name: 'feature-support',
    admitsTemplate: true,
    // The leader must be able to create the default settings.
    appliesTo: ({ resource }, operation) =>
      (operation === 'update' ||
        operation === 'bind' ||
        (operation === 'create' && resource !== resources.configMaps.resource)) &&
      (podSpecPaths.has(resource) || uses.some(({ kind }) => kind.resource === resource)),
    async admit(draft, { before, kind: { resource }, operation }, errors) {
      const object = draft as ApiObject;
      for (const { feature, field, needsAgents, value } of uses.filter((use) => use.kind.resource === resource)) {
        const wanted = value(object);
        if (!wanted || wanted === (before && value(before))) continue;
        await checkServers(feature, field, errors);
        if (needsAgents) checkAgents(feature, field, errors);
      }
      if (resource === resources.pods.resource && operation !== 'update') {
        const { nodeName } = draft['spec'] as PodSpec;
        if (nodeName && isSealed(cache?.of(resources.namespaces).get(object.metadata.namespace ?? '')))
          checkAgents('sealedNamespaces', 'spec.nodeName', errors, nodeName);
      }
      for (const [feature, field] of podUses(resource, object)) {
        const { nodeName } = draft['spec'] as Pick<PodSpec, 'nodeName'>;
        // A workload can always replace its pods. The scheduler keeps them away from earlier agents.
        const isNew = before === undefined ? !isFromTemplate(object) : !podUses(resource, before).has(feature);
        if (isNew) await checkServers(feature, field, errors);
        if (isNew || (nodeName && operation !== 'update')) checkAgents(feature, field, errors, nodeName);
      }
    },
  };
}

/** A server of 0.2.0 rejects strict patches of a Node that has `declaredFeatures`, so the field waits for its upgrade. */
export function declaredFeaturesAdmission(store: Store, ownName: string, world: World): AdmissionStep {
  return {
    name: 'declared-features',
    appliesTo: ({ resource }, operation) => resource === resources.nodes.resource && operation === 'status',
    async complete(draft, { before }) {
      const { declaredFeatures, ...status } = (draft['status'] ?? {}) as NodeStatus;
      if (declaredFeatures === undefined || (before?.['status'] as NodeStatus | undefined)?.declaredFeatures) return;
      if ((await earlierServers(store, ownName, world))('declaredFeatures').length > 0) draft['status'] = status;
    },
  };
}

function refusal(who: string, feature: Feature, all: 'servers' | 'agents'): string {
  const { since, title } = features[feature];
  return `${who} ignores ${title}; upgrade all ${all} to ${since} or later first`;
}
