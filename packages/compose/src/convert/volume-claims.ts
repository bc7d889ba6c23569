import { type PersistentVolumeClaim, podTemplateHash } from '@berth/api';
import { volumeNameAnnotation } from '@berth/api/stack';
import type { Fields } from '../document/fields.ts';
import { deployedVolumes } from './cluster-facts.ts';
import { type Conversion, givenName, isExternal, objectName, stackLabel } from './object-parts.ts';

/** The claim of a named volume. */
export interface VolumeClaim {
  readonly name: string;
  /** `name` in the file, or else `STACK_KEY`. */
  readonly dockerName: string;
}

interface Volume {
  readonly key: string;
  readonly fields: Fields | undefined;
  readonly dockerName: string;
  readonly isExternal: boolean;
}

export function dockerNameOf(claim: PersistentVolumeClaim | undefined): string | undefined {
  return claim?.metadata.annotations?.[volumeNameAnnotation];
}

/**
 * The claims of the volumes with these keys. A volume is identified by its name in Docker, so the same name always
 * leads to the same claim, and no claim serves two names. The surer ways to find a claim come first for all volumes.
 */
export function volumeClaims(keys: readonly string[], conversion: Conversion): ReadonlyMap<string, VolumeClaim> {
  const volumes = keys.map((key): Volume => {
    const fields = conversion.project.top.fields('volumes')?.fields(key);
    const external = fields !== undefined && isExternal(fields);
    const dockerName = external || fields?.text('name') ? givenName(key, fields) : `${conversion.stack}_${key}`;
    return { key, fields, dockerName, isExternal: external };
  });
  const found = new Map<string, string>();
  for (const candidatesOf of [recordedClaims, claimOfKey, claimsOfEarlierKeys, newClaims])
    for (const volume of volumes.filter(({ dockerName }) => !found.has(dockerName))) {
      const name = candidatesOf(volume, conversion).find((each) => ![...found.values()].includes(each));
      if (name !== undefined && !found.has(volume.dockerName)) found.set(volume.dockerName, name);
    }
  return new Map(
    volumes.map(({ dockerName, fields, key }) => {
      const name = found.get(dockerName) ?? objectName(dockerName);
      // `checkDistinctNames` reports names that differ only in their spelling.
      if (!found.has(dockerName) && conversion.problems.errors.length === 0)
        fields?.error(
          'external',
          `the claim ${name} belongs to another volume of the file: give both the same \`name\``,
        );
      return [key, { name, dockerName }];
    }),
  );
}

/** A copy of a claim may have its annotations, so the one that the stack mounts comes first. */
function recordedClaims({ dockerName }: Volume, conversion: Conversion): readonly string[] {
  return [...(conversion.cluster?.claims ?? [])]
    .flatMap(([name, claim]) => (dockerNameOf(claim) === dockerName ? [name] : []))
    .sort((one, other) => Number(isMounted(other, conversion)) - Number(isMounted(one, conversion)));
}

/** A claim that a user or 0.3.0 has created has no record. `external` may also name any claim directly. */
function claimOfKey(volume: Volume, conversion: Conversion): readonly string[] {
  const name = preferredName(volume, conversion);
  const claim = conversion.cluster?.claims.get(name);
  const isShared = isMounted(name, conversion) && ownerOf(name, conversion) !== conversion.stack;
  return claim !== undefined && (dockerNameOf(claim) === undefined || volume.isExternal || isShared) ? [name] : [];
}

/** 0.3.0 named the claim of the volume `STACK_KEY` after its key. */
function claimsOfEarlierKeys({ dockerName }: Volume, conversion: Conversion): readonly string[] {
  return [...(conversion.cluster?.claims ?? [])].flatMap(([name, claim]) => {
    const prefix = `${ownerOf(name, conversion) ?? conversion.stack}_`;
    const fits = dockerName.startsWith(prefix) && objectName(dockerName.slice(prefix.length)) === name;
    return fits && dockerNameOf(claim) === undefined ? [name] : [];
  });
}

function newClaims(volume: Volume, conversion: Conversion): readonly string[] {
  const { dockerName } = volume;
  const unique = objectName(`${dockerName.slice(0, 48)}-${podTemplateHash(dockerName)}`);
  const names = [preferredName(volume, conversion), ...(volume.isExternal ? [] : [objectName(dockerName), unique])];
  return names.filter((name) => conversion.cluster?.claims.has(name) !== true);
}

/** The `name` or the key of the volume. In a shared namespace, the second stack with a key gets `STACK-KEY`. */
function preferredName({ fields, isExternal: external, key }: Volume, conversion: Conversion): string {
  const { stack } = conversion;
  const [plain, prefixed] = [objectName(givenName(key, fields)), objectName(`${stack}-${key}`)];
  if (external || fields?.has('name') === true || isMounted(plain, conversion)) return plain;
  const owner = ownerOf(plain, conversion);
  const hasPrefix = owner !== stack && (owner !== undefined || ownerOf(prefixed, conversion) === stack);
  return hasPrefix ? prefixed : plain;
}

function ownerOf(claim: string, { cluster }: Conversion): string | undefined {
  return cluster?.claims.get(claim)?.metadata.labels?.[stackLabel];
}

function isMounted(claim: string, { cluster }: Conversion): boolean {
  return deployedVolumes(cluster).some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === claim);
}
