import { contentOf, usedContents } from './contents.ts';
import { type ComposeService, type Conversion, givenName, isExternal, objectName } from './object-parts.ts';
import type { StackStorage } from './stack-storage.ts';

/** An object that the file marks as `external`: the stack neither creates nor deletes it. */
export interface ExpectedObject {
  readonly kind: 'ConfigMap' | 'Secret' | 'PersistentVolumeClaim';
  readonly name: string;
  /** Its path in the Compose file. */
  readonly path: string;
  /** The command that creates it. */
  readonly command: string;
  /** For a claim, the name of the volume in Docker. */
  readonly dockerName?: string;
}

export interface ExternalObjects {
  /** Those that services use: they have to exist before the stack is deployed. */
  readonly expected: readonly ExpectedObject[];
  /** All, whether used or not. */
  readonly external: readonly ExpectedObject[];
}

const kinds = { configs: 'ConfigMap', secrets: 'Secret', volumes: 'PersistentVolumeClaim' } as const;
const sections = ['configs', 'secrets', 'volumes'] as const;

export function externalObjects(services: readonly ComposeService[], storage: StackStorage): ExternalObjects {
  const { conversion, mountedKeys, volumeClaims } = storage;
  const { namespace, project } = conversion;
  const all = sections.flatMap((section) => {
    const members = project.top.fields(section);
    const used = section === 'volumes' ? mountedKeys : usedContents(section, services);
    return (members?.names ?? []).flatMap((name) => {
      const member = members?.fields(name);
      if (member === undefined || !isExternal(member)) return [];
      const claim = section === 'volumes' ? volumeClaims.get(name) : undefined;
      const own = claim?.name ?? objectName(givenName(name, member));
      const type = section === 'configs' ? 'configmap' : 'secret generic';
      const action =
        section === 'volumes'
          ? 'apply -f CLAIM.yaml'
          : `create ${type} ${own} --from-file=${contentOf(section, name, conversion).key}=FILE`;
      const command = `kubectl -n ${namespace} ${action}`;
      const object = { kind: kinds[section], name: own, path: `${section}.${name}`, command, ...claim };
      return [{ isUsed: used.has(name), object }];
    });
  });
  return {
    expected: all.flatMap(({ isUsed, object }) => (isUsed ? [object] : [])),
    external: all.map(({ object }) => object),
  };
}

/**
 * Docker distinguishes `my_data` from `my-data`, but object names do not: two such volumes would mix their data, and
 * one of two such secrets would be lost.
 */
export function checkDistinctNames({ problems, project }: Conversion): void {
  for (const section of sections) {
    const members = project.top.fields(section);
    const seen = new Map<string, { readonly name: string; readonly given: string }>();
    for (const name of members?.names ?? []) {
      const given = givenName(name, members?.fields(name));
      const other = seen.get(objectName(given)) ?? { name, given };
      seen.set(objectName(given), other);
      if (other.given === given || members === undefined) continue;
      const clash = `${other.name} and ${name} would both be the ${kinds[section]} ${objectName(given)}`;
      problems.error(members.at(name), `${clash}: give one of them another \`name\``);
    }
  }
}
