import { isTmpfsOption } from '@berth/api/stack';
import type { Origin, TextValue } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { parseBytes, parseMode } from '../document/units.ts';
import { hostPath, resolvePath } from '../syntax/file-path.ts';
import { imageFactsOf } from './cluster-facts.ts';
import { checkContainerPath } from './commands.ts';
import type { ComposeService, Conversion } from './object-parts.ts';

interface MountBase {
  /** Absolute and normalized. */
  readonly target: string;
  /** The target as written in the file. Pods keep that spelling, so that pods of earlier deploys are not replaced. */
  readonly written?: string;
  readonly readOnly: boolean;
  readonly at: Origin;
}

export interface BindMount extends MountBase {
  readonly type: 'bind';
  readonly item: Fields;
  /** Absolute. */
  readonly path: string;
  /** The path is relative to the Compose file, so it refers to this machine and not to the node. */
  readonly isRelative: boolean;
}

export interface NamedMount extends MountBase {
  readonly type: 'volume';
  readonly source: string;
  readonly subPath: string | undefined;
  readonly isFilled: boolean;
}

/** A volume without a name, from the file or from a `VOLUME` of the image. */
export interface AnonymousMount extends MountBase {
  readonly type: 'anonymous';
  /** The service that declares it. Others get it through `volumes_from`. */
  readonly owner: string;
  readonly isFilled: boolean;
}

interface TmpfsMount extends MountBase {
  readonly type: 'tmpfs';
  readonly bytes: number | undefined;
  /** As for `mount -o`. */
  readonly options: readonly string[];
}

/** A mount as Docker would make it, before it is decided what it becomes in the cluster. */
export type DeclaredMount = BindMount | NamedMount | AnonymousMount | TmpfsMount;

/** The mounts of a service, one for each path. Its own override those of `volumes_from`, and both override the `VOLUME`s of its image. */
export function declaredMounts(
  service: ComposeService,
  conversion: Conversion,
  chain: readonly string[] = [],
): readonly DeclaredMount[] {
  const { fields, name } = service;
  const shared = fields.bytes('shm_size');
  const given: readonly DeclaredMount[] = [
    ...inherited(service, conversion, [...chain, name]),
    ...fields.items('volumes').flatMap((item) => declaredMount(item, name, conversion)),
    ...fields.texts('tmpfs').map((text) => shortTmpfs(text, conversion)),
    ...(shared ? [{ target: '/dev/shm', readOnly: false, at: fields.at('shm_size'), ...tmpfsOf(shared, []) }] : []),
  ];
  const byTarget = new Map(given.map((mount) => [mount.target, mount]));
  for (const path of imageFactsOf(service, conversion)?.volumes ?? []) {
    const target = resolvePath('/', path);
    const hasSecrets = target === '/run/secrets' && fields.list('secrets').length > 0;
    if (byTarget.has(target) || hasSecrets) continue;
    const at = fields.at(fields.has('image') ? 'image' : 'build');
    byTarget.set(target, { type: 'anonymous', target, readOnly: false, at, owner: name, isFilled: true });
  }
  return [...byTarget.values()];
}

function tmpfsOf(
  bytes: number | undefined,
  options: readonly string[],
): Pick<TmpfsMount, 'bytes' | 'options' | 'type'> {
  return { type: 'tmpfs', bytes: bytes || undefined, options: [...options, ...(bytes ? [`size=${bytes}`] : [])] };
}

/** `PATH[:OPTIONS]`. Earlier releases ignored all options but `size`, so an unknown one causes only a warning. */
function shortTmpfs({ at, text }: TextValue, { problems }: Conversion): DeclaredMount {
  const [path = '', written = ''] = text.split(':');
  const bytes = parseBytes(/(?:^|,)size=([^,]+)/.exec(written)?.[1] ?? '');
  const options = written.split(',').filter((option) => option !== '' && !(bytes && option.startsWith('size=')));
  const unknown = options.filter((option): boolean => !isTmpfsOption(option));
  if (unknown.length > 0)
    problems.warn(at, `ignored: ${unknown.join(',')}; expected options such as size=64m, mode=1777, uid=1000 or exec`);
  return { target: resolvePath('/', path), readOnly: false, at, ...tmpfsOf(bytes, options.filter(isTmpfsOption)) };
}

function modeOption(tmpfs: Fields | undefined): readonly string[] {
  const text = tmpfs?.text('mode') ?? '';
  const mode = parseMode(text);
  if (mode !== undefined && mode <= 0o7777) return mode === 0 ? [] : [`mode=${mode.toString(8)}`];
  if (text !== '') tmpfs?.warn('mode', `ignored: expected permission bits such as 01777, got ${JSON.stringify(text)}`);
  return [];
}

function declaredMount(item: Fields, owner: string, { directory, project }: Conversion): readonly DeclaredMount[] {
  const written = checkContainerPath(item, 'target');
  if (written === undefined) return [];
  const source = item.text('source') ?? '';
  const type = item.oneOf('type', ['volume', 'bind', 'tmpfs', 'cluster', 'npipe', 'image']) ?? 'volume';
  const base = {
    target: resolvePath('/', written),
    written,
    readOnly: item.flag('read_only') === true,
    at: item.value.at,
  };
  switch (type) {
    case 'bind': {
      const path = resolvePath(directory, hostPath(item.at('source'), source, project.variables));
      return [{ ...base, type, item, path, isRelative: !/^(?:\/|~(?:\/|$))/.test(source) }];
    }
    case 'tmpfs':
      return [{ ...base, ...tmpfsOf(item.fields('tmpfs')?.bytes('size'), modeOption(item.fields('tmpfs'))) }];
    case 'volume': {
      const options = item.fields('volume');
      const isFilled = options?.flag('nocopy') !== true;
      if (source === '') return [{ ...base, type: 'anonymous', owner, isFilled }];
      if (project.top.fields('volumes')?.value.entries.has(source) !== true) {
        item.error('source', `volumes.${source} is not defined; a host path must start with ./ or /`);
        return [];
      }
      const volume = project.top.fields('volumes')?.fields(source);
      const subPath = options?.text('subpath');
      return [
        relativeDevice(volume, subPath, { ...base, item }, directory) ?? { ...base, type, source, subPath, isFilled },
      ];
    }
    default:
      item.error('type', `not supported: ${type}; use volume, bind or tmpfs`);
      return [];
  }
}

/** A named volume with `o: bind` and a relative `device` is a bind mount of that directory. */
function relativeDevice(
  volume: Fields | undefined,
  subPath: string | undefined,
  base: MountBase & { readonly item: Fields },
  directory: string,
): BindMount | undefined {
  const options = volume?.fields('driver_opts');
  const device = options?.text('device') ?? '';
  if (options === undefined || !/(?:^|,)r?bind(?:,|$)/.test(options.text('o') ?? '') || /^[/~]|^$/.test(device))
    return undefined;
  const root = resolvePath(directory, resolvePath(options.at('device').source.dir, device));
  return { ...base, type: 'bind', path: resolvePath(root, subPath ?? '.'), isRelative: true };
}

/** The service that an entry of `volumes_from` names, and whether its volumes are mounted read-only. */
export function volumesFromEntry(
  text: string,
  { services }: Conversion['project'],
): { readonly service: ComposeService; readonly readOnly: boolean } | undefined {
  const [, container, wanted, mode] = /^(container:)?([^:]+)(?::(ro|rw))?$/.exec(text) ?? [];
  const [name, fields] =
    [...services].find(([each, own]) => (container === undefined ? each : own.text('container_name')) === wanted) ?? [];
  const isFound = wanted !== undefined && name !== undefined && fields !== undefined;
  return isFound ? { service: { name, fields }, readOnly: mode === 'ro' } : undefined;
}

function inherited(
  { fields }: ComposeService,
  conversion: Conversion,
  chain: readonly string[],
): readonly DeclaredMount[] {
  return fields.texts('volumes_from').flatMap(({ at, text }) => {
    const from = volumesFromEntry(text, conversion.project);
    if (from === undefined || chain.includes(from.service.name)) {
      conversion.problems.error(at, `expected the name of another service, got ${JSON.stringify(text)}`);
      return [];
    }
    return declaredMounts(from.service, conversion, chain)
      .filter(({ type }) => type !== 'tmpfs')
      .map((mount) => ({
        ...mount,
        readOnly: mount.readOnly || from.readOnly,
        // Only the image of the service that declares a volume fills it.
        ...('isFilled' in mount && { isFilled: false }),
      }));
  });
}
