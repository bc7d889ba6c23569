import { type ApiObject, agentLacks, type Feature, features, resources, supports } from '@berth/api';
import { usedBy, type View } from '@berth/controllers';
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
  return {
    name: 'feature-support',
    admitsTemplate: true,
    // The leader must be able to create the default settings. The fields of a pod are immutable.
    appliesTo: ({ resource }, operation) =>
      ((operation === 'update' && resource !== resources.pods.resource) ||
        (operation === 'create' && resource !== resources.configMaps.resource)) &&
      uses.some(({ kind }) => kind.resource === resource),
    async admit(draft, { before, kind }, errors) {
      for (const { feature, field, needsAgents, value } of uses.filter((use) => use.kind.resource === kind.resource)) {
        const wanted = value(draft as ApiObject);
        if (!wanted || wanted === (before && value(before))) continue;
        const names = (await earlierServers(store, ownName, world))(feature).join(', ');
        const { since, title } = features[feature];
        const found = `a server of an earlier release (${names}) ignores ${title}`;
        if (names !== '') errors.forbidden(field, `${found}; upgrade all servers to ${since} or later first`);
        const node =
          needsAgents &&
          cache
            ?.of(resources.nodes)
            .list()
            .find((each) => agentLacks(each, feature));
        if (node)
          errors.forbidden(
            field,
            `the agent of node ${node.metadata.name} ignores ${title}; upgrade all agents to ${since} or later first`,
          );
      }
    },
  };
}
