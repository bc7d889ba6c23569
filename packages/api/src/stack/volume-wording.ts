// Servers, nodes and commands write messages with the stored names of claims, which programs of 0.4.0 may read. This
// file gives such a message the names of the Compose file when it is shown to a person.

import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import { shellWord } from '../text/shell-word.ts';
import { stackLabel } from './stack-names.ts';
import { holdsData, namedVolumes } from './volume-lookup.ts';

/** By `NAMESPACE/NAME`, the shown name of each claim that has data of a stack. */
export type VolumeNames = ReadonlyMap<string, string>;

export function volumeNamesOf(claims: readonly PersistentVolumeClaim[]): VolumeNames {
  return new Map(
    [...Map.groupBy(claims, ({ metadata }) => metadata.namespace)].flatMap(([namespace, own]) =>
      namedVolumes(own)
        .filter(
          (each) => !each.isDirectory && holdsData(each) && each.claim.metadata.labels?.[stackLabel] !== undefined,
        )
        .map(({ shownName, storedName }) => [`${namespace}/${storedName}`, shownName]),
    ),
  );
}

/** An argument of a command that takes a volume, or a mention of a claim, followed by `NAME` or `NAMESPACE/NAME`. */
const mention =
  /(--claim |berth volume (?:import|export|move|failover) )([-a-z0-9.]*[a-z0-9])(?![-\w/])|(?:(?<![-\w])([Cc])laim |^persistentvolumeclaim[ /])(?:([-a-z0-9]+)\/)?([-a-z0-9.]*[a-z0-9])(?![-\w/])/g;

/** `namespace` is that of the claims that the text names without one. */
export function withVolumeNames(text: string, names: VolumeNames, namespace?: string): string {
  return text.replace(mention, (whole: string, ...groups: readonly (string | undefined)[]) => {
    const [command, argument, initial, given, name] = groups;
    const shown = names.get(`${given ?? namespace}/${argument ?? name}`);
    if (shown === undefined) return whole;
    if (command !== undefined) return command + shellWord(shown);
    return `${initial === 'C' ? 'Volume' : 'volume'} ${shown}${given === undefined ? '' : ` in ${given}`}`;
  });
}
