import { type EngineSettings, engineSettingsKey, type ProcessLimit } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { parseInteger } from '../document/units.ts';
import type { Mounts } from './mounts.ts';

/**
 * The annotation for settings that have no Kubernetes field: `init`, `ulimits`, user and group names, devices and
 * volume seeding.
 */
export function engineAnnotations(
  container: string,
  fields: Fields,
  { devices, files, filled, seeds }: Mounts,
  names: Pick<EngineSettings, 'user' | 'group' | 'groups'>,
): Readonly<Record<string, string>> {
  const ulimits = limitsOf(fields);
  const settings: EngineSettings = {
    ...(fields.flag('init') === true && { init: true }),
    ...(Object.keys(ulimits).length > 0 && { ulimits }),
    ...(filled.length > 0 && { fill: filled }),
    ...(devices.length > 0 && { devices }),
    ...(Object.keys(seeds).length > 0 && { seeds }),
    ...(Object.keys(files).length > 0 && { files }),
    ...names,
  };
  return Object.keys(settings).length === 0 ? {} : { [engineSettingsKey(container)]: JSON.stringify(settings) };
}

function limitsOf(fields: Fields): Readonly<Record<string, ProcessLimit>> {
  const limits = fields.fields('ulimits');
  const entries = (limits?.names ?? []).flatMap((name): readonly (readonly [string, ProcessLimit])[] => {
    const both = limits?.find(name);
    const [soft, hard] =
      both?.kind === 'map'
        ? [limits?.fields(name)?.whole('soft'), limits?.fields(name)?.whole('hard')]
        : [parseInteger(limits?.text(name) ?? ''), undefined];
    if (!/^[a-z]{1,20}$/.test(name)) limits?.error(name, 'expected the name of a limit, such as nofile');
    else if (Math.min(soft ?? 0, hard ?? 0) < -1) limits?.error(name, 'expected at least -1, which means no limit');
    if (soft !== undefined) return [[name, { soft, hard: hard ?? soft }]];
    limits?.error(name, 'expected a number, or soft and hard');
    return [];
  });
  return Object.fromEntries(entries);
}
