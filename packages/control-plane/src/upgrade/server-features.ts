import { type ApiObject, type Feature, features, minimumVersion, previousFeatures, supports } from '@berth/api';
import { versionRefusal } from '@berth/api/basics';
import { usedBy } from '@berth/controllers';
import type { AdmissionStep } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import { readServerRecords } from '../cluster/server-records.ts';
import { UpgradeRecord } from './upgrade-record.ts';

type ServersFailing = (check: (version: string | undefined) => boolean) => readonly string[];

const allFeatures = Object.keys(features) as Feature[];

/** The members whose version fails a check now, or will after a running downgrade or the rollback of an unhealthy build. */
async function serversFailing(store: Store, ownName: string, world: World): Promise<ServersFailing> {
  const { upgrade } = await new UpgradeRecord(store, world).state('local');
  const { members } = store.status();
  const records = (await readServerRecords(store)).filter(({ name }) => members.some((each) => each.name === name));
  return (check) =>
    records.flatMap(({ build, name }) => {
      const key = `server/${name}`;
      const versions = name === ownName ? [] : [build?.version];
      if (upgrade?.active.includes(key)) versions.push(upgrade.build.version, ...(upgrade.from ?? [minimumVersion]));
      if (upgrade?.phase === 'running' && upgrade.waiting.includes(key)) versions.push(upgrade.build.version);
      return versions.every(check) ? [] : name;
    });
}

/** None while a member is older than the minimum version, so that commands refuse the cluster. */
export async function commonFeatures(store: Store, ownName: string, world: World): Promise<readonly string[]> {
  const failing = await serversFailing(store, ownName, world);
  if (failing((version) => versionRefusal('a server', version) === undefined).length > 0) return [];
  const common = allFeatures.filter((feature) => failing((version) => supports(version, feature)).length === 0);
  return [...previousFeatures, ...common];
}

/** Rejects a new use of a feature while a server lacks it. */
export function featureAdmission(store: Store, ownName: string, world: World): AdmissionStep {
  const uses = allFeatures.flatMap((feature) => usedBy[feature].map((use) => ({ ...use, feature })));
  return {
    name: 'feature-support',
    appliesTo: ({ resource }, operation) =>
      (operation === 'create' || operation === 'update') && uses.some(({ kind }) => kind.resource === resource),
    async admit(draft, { before, kind: { resource } }, errors) {
      for (const { feature, field, value } of uses.filter((use) => use.kind.resource === resource)) {
        const wanted = value(draft as ApiObject);
        if (!wanted || wanted === (before && value(before))) continue;
        const names = (await serversFailing(store, ownName, world))((version) => supports(version, feature)).join(', ');
        const { since, title } = features[feature];
        const message = `a server of an earlier release (${names}) ignores ${title}; upgrade all servers to ${since} or later first`;
        if (names !== '') errors.forbidden(field, message);
      }
    },
  };
}
