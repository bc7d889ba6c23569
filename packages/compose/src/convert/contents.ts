import { base64Encode, type ConfigMap, type KeyToPath, type Secret, type Volume, type VolumeMount } from '@berth/api';
import { privateFilesName } from '@berth/api/stack';
import type { Fields } from '../document/fields.ts';
import { parseMode } from '../document/units.ts';
import { baseName, hostPath, isAbsolute } from '../syntax/file-path.ts';
import {
  annotationsOf,
  type ComposeService,
  type Conversion,
  givenName,
  isExternal,
  metadataOf,
  objectName,
} from './object-parts.ts';
import type { VolumeSet } from './volume-set.ts';

type Section = 'configs' | 'secrets';

/** Where the bytes of a config or secret are kept. */
interface Content {
  readonly objectName: string;
  readonly key: string;
  /** Absent for a config that every reader of the stack may see, which is a ConfigMap. */
  readonly secretName: string | undefined;
}

const bytesMax = 1024 * 1024;
const escapeBytesMax = 480 * 1024;
const defaultMode = 0o444;
export const secretsDirectory = '/run/secrets';

/** One object for each config and secret that is not external. One that no service uses may lack its file or variable, as in Compose. */
export function contentObjects(
  services: readonly ComposeService[],
  conversion: Conversion,
): readonly (ConfigMap | Secret)[] {
  const { problems, project } = conversion;
  return (['configs', 'secrets'] as const).flatMap((section) => {
    const members = project.top.fields(section);
    const used = usedContents(section, services);
    return (members?.names ?? []).flatMap((name): readonly (ConfigMap | Secret)[] => {
      const member = members?.fields(name);
      if (member === undefined || isExternal(member)) return [];
      const bytes = used.has(name) || !lacksSource(member, conversion) ? bytesOf(member, conversion) : undefined;
      if (bytes === undefined) return [];
      const content = contentOf(section, name, conversion);
      const annotations = annotationsOf(member.pairs('labels'), problems);
      const metadata = metadataOf(conversion, content.secretName ?? content.objectName, { annotations });
      if (content.secretName !== undefined)
        return [{ apiVersion: 'v1', kind: 'Secret', metadata, data: { [content.key]: base64Encode(bytes) } }];
      const text = textOf(bytes);
      // The escapes of JSON can make a text larger than an object may be.
      const data =
        text === undefined || JSON.stringify(text).length > text.length + escapeBytesMax
          ? { binaryData: { [content.key]: base64Encode(bytes) } }
          : { data: { [content.key]: text } };
      return [{ apiVersion: 'v1', kind: 'ConfigMap', metadata, ...data }];
    });
  });
}

export function contentOf(section: Section, name: string, conversion: Conversion): Content {
  const member = conversion.project.top.fields(section)?.fields(name);
  const named = givenName(name, member);
  const own = objectName(named);
  const isPrivate = section === 'configs' && member !== undefined && isPrivateConfig(member, own, conversion);
  const secretName = section === 'secrets' ? own : isPrivate ? privateFilesName(own) : undefined;
  return { objectName: own, key: named.replaceAll(/[^-._a-zA-Z0-9]/g, '-'), secretName };
}

function isPrivateConfig(member: Fields, name: string, conversion: Conversion): boolean {
  if (isExternal(member)) return false;
  if (member.has('content')) return member.at('content').written !== undefined;
  const path = member.text('file');
  if (member.has('environment') || path === undefined) return true;
  return arePrivateFiles(name, hostPath(member.at('file'), path, conversion.project.variables), conversion);
}

/**
 * Whether the files at a path of this machine go into a Secret instead of the ConfigMap `name`. Once there, they stay, so
 * that checkouts with other modes or without Git do not restart the services in turn.
 */
export function arePrivateFiles(name: string, path: string, { cluster, files }: Conversion): boolean {
  return Boolean(cluster?.secrets?.has(privateFilesName(name)) || files.isSettings?.(path) || files.isPrivate?.(path));
}

/** The names of the configs or secrets that the services mount. */
export function usedContents(section: Section, services: readonly ComposeService[]): ReadonlySet<string> {
  return new Set(services.flatMap(({ fields }) => fields.items(section).flatMap((item) => item.text('source') ?? [])));
}

function lacksSource(member: Fields, { files, project: { variables } }: Conversion): boolean {
  const [path, variable] = [member.text('file'), member.text('environment')];
  if (variable !== undefined) return variables.get(variable) === undefined;
  return path !== undefined && files.read(hostPath(member.at('file'), path, variables)) === undefined;
}

export function bytesOf(member: Fields, { files, project }: Conversion): Uint8Array | undefined {
  const variable = member.text('environment');
  const path = member.text('file');
  const content = member.text('content');
  if (content !== undefined) return new TextEncoder().encode(content);
  if (variable !== undefined) {
    const value = project.variables.get(variable);
    return value === undefined
      ? member.error('environment', `the variable ${variable} is not set`)
      : new TextEncoder().encode(value);
  }
  if (path === undefined) {
    member.problems.error(member.value.at, 'expected one of file, environment, content or external');
    return undefined;
  }
  const bytes = files.read(hostPath(member.at('file'), path, project.variables));
  if (bytes === undefined) return member.error('file', `the file ${path} does not exist`);
  if (bytes.length > bytesMax)
    return member.error('file', `${path} has ${bytes.length} bytes; the limit is ${bytesMax}`);
  return bytes;
}

/** Undefined if the bytes are not valid UTF-8. */
function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** The configs and secrets of a service as files. */
export function contentMounts(
  service: ComposeService,
  conversion: Conversion,
  volumes: VolumeSet,
): readonly VolumeMount[] {
  const sources = {
    configs: itemsOf('configs', service, conversion),
    secrets: itemsOf('secrets', service, conversion),
  };
  const together = sources.secrets.filter(({ target }) => !isAbsolute(target));
  const dir: readonly VolumeMount[] =
    together.length === 0
      ? []
      : [
          {
            name: volumes.add('secrets', {
              projected: {
                sources: together.map(({ content, item }) => ({ secret: { name: content.objectName, items: [item] } })),
              },
            }),
            mountPath: secretsDirectory,
            readOnly: true,
          },
        ];
  const single = (['configs', 'secrets'] as const).flatMap((section) =>
    sources[section]
      .filter(({ target }) => section === 'configs' || isAbsolute(target))
      .map(({ content, item, target }): VolumeMount => {
        const items = [{ ...item, path: 'file' }];
        const source: Omit<Volume, 'name'> =
          content.secretName === undefined
            ? { configMap: { name: content.objectName, items } }
            : { secret: { secretName: content.secretName, items } };
        const mountPath = isAbsolute(target) ? target : `/${target}`;
        return { name: volumes.add(section, source), mountPath, subPath: 'file', readOnly: true };
      }),
  );
  return [...dir, ...single];
}

export interface ContentItem {
  /** The entry of the service. */
  readonly wanted: Fields;
  /** The entry at the top level. */
  readonly member: Fields | undefined;
  readonly content: Content;
  readonly target: string;
  readonly item: KeyToPath;
}

export function itemsOf(section: Section, { fields }: ComposeService, conversion: Conversion): readonly ContentItem[] {
  const known = conversion.project.top.fields(section);
  return fields.items(section).flatMap((wanted) => {
    const source = wanted.text('source');
    if (source === undefined || known?.has(source) !== true) {
      wanted.error('source', `${section}.${source ?? 'NAME'} is not defined`);
      return [];
    }
    const content = contentOf(section, source, conversion);
    const written = wanted.text('target') ?? source;
    // The secrets directory is read-only, so nothing can be mounted inside it.
    const isThere = section === 'secrets' && written.startsWith(`${secretsDirectory}/`);
    const target = isThere ? written.slice(secretsDirectory.length + 1) : written;
    const path = isAbsolute(target) ? baseName(target) : target;
    return [
      { wanted, member: known.fields(source), content, target, item: { key: content.key, path, mode: modeOf(wanted) } },
    ];
  });
}

/** In Kubernetes, the file is always owned by root. With `uid` or `gid`, it is therefore readable for all users. */
function modeOf(wanted: Fields): number {
  const text = wanted.text('mode') ?? '';
  const mode = text === '' ? defaultMode : parseMode(text);
  if (mode === undefined) {
    wanted.error('mode', `expected permission bits such as 0440, got ${JSON.stringify(text)}`);
    return defaultMode;
  }
  return wanted.has('uid') || wanted.has('gid') ? mode | defaultMode : mode;
}
