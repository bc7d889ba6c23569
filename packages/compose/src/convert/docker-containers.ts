import { deepEqual, type PodTemplateSpec } from '@berth/api';
import {
  accountIdMax,
  type DockerContainer,
  type DockerFile,
  dockerContainersAnnotation,
  dockerContainersOf,
  fileAttributesOf,
  isReadableForAll,
} from '@berth/api/stack';
import type { Fields } from '../document/fields.ts';
import { parseMode } from '../document/units.ts';
import { hostPath, isAbsolute, resolvePath } from '../syntax/file-path.ts';
import { appliedTemplate } from './cluster-facts.ts';
import { unsetVariables } from './commands.ts';
import { type ContentItem, itemsOf, secretsDirectory } from './contents.ts';
import { type ComposeService, type Conversion, isExternal, objectName, present } from './object-parts.ts';
import type { StackStorage } from './stack-storage.ts';
import { templateOf } from './workload-template.ts';
import { type Workload, withTemplate } from './workloads.ts';

/** The annotation for what the containers of a pod have in Docker beyond their spec. */
export function containersAnnotation(
  services: readonly ComposeService[],
  sharingIpc: ReadonlySet<ComposeService>,
  storage: StackStorage,
): Readonly<Record<string, string>> {
  const containers = services.flatMap((service) => {
    const tmpfs = storage
      .mountsOf(service.name)
      .flatMap((mount) => (mount.type === 'tmpfs' ? [[mount.target, mount.options]] : []));
    const files = filesOf(service, storage.conversion);
    const fill = storage
      .mountsOf(service.name)
      .flatMap((mount) => ('isFilled' in mount && mount.isFilled && mount.readOnly ? mount.target : []));
    const unset = unsetVariables(service, storage.conversion);
    const container: DockerContainer = {
      ...(tmpfs.length > 0 && { tmpfs: Object.fromEntries(tmpfs) }),
      ...(files.length > 0 && { files: Object.fromEntries(files) }),
      ...(fill.length > 0 && { fill }),
      ...(unset.length > 0 && { unset }),
      ...(sharingIpc.has(service) && { sharesIpc: true }),
    };
    return Object.keys(container).length === 0 ? [] : [[objectName(service.name), container]];
  });
  return containers.length === 0
    ? {}
    : { [dockerContainersAnnotation]: JSON.stringify(Object.fromEntries(containers)) };
}

/** A volume with only external objects stays a volume if the file asks for no owner, so that it follows their changes. */
function filesOf(service: ComposeService, conversion: Conversion): readonly (readonly [string, DockerFile])[] {
  const all = (['configs', 'secrets'] as const).flatMap((section) =>
    itemsOf(section, service, conversion).map((item) => {
      const isInDirectory = section === 'secrets' && !isAbsolute(item.target);
      const path = resolvePath(isInDirectory ? secretsDirectory : '/', item.target);
      return { ...item, path, mountPath: isInDirectory ? secretsDirectory : path };
    }),
  );
  const isPlain = ({ member, wanted }: ContentItem): boolean =>
    member !== undefined && isExternal(member) && !wanted.has('uid') && !wanted.has('gid');
  return [...Map.groupBy(all, ({ mountPath }) => mountPath).values()]
    .filter((items) => !items.every(isPlain))
    .flat()
    .map((item) => {
      const file = fileOf(item, conversion);
      warnOfUnknownReader(service, item, file, conversion);
      return [item.path, file];
    });
}

function fileOf({ item, member, wanted }: ContentItem, { files, project }: Conversion): DockerFile {
  const path = member?.has('content') || member?.has('environment') ? undefined : member?.text('file');
  const source =
    member && path ? files.attributesOf?.(hostPath(member.at('file'), path, project.variables)) : undefined;
  const [uid, gid] = [idOf(wanted, 'uid'), idOf(wanted, 'gid')];
  // Without the intended owner, the file stays readable for all users, as it is in the pod spec.
  const lacksOwner = (wanted.has('uid') && uid === undefined) || (wanted.has('gid') && gid === undefined);
  const mode = lacksOwner ? item.mode : parseMode(wanted.text('mode') ?? '');
  return present({ uid, gid, mode: mode === undefined ? undefined : mode & 0o777, source });
}

function idOf(wanted: Fields, key: 'uid' | 'gid'): number | undefined {
  const text = wanted.text(key);
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) <= accountIdMax) return Number(text);
  wanted.warn(key, `ignored: expected a number, got ${JSON.stringify(text)}; the file is readable for all users`);
  return undefined;
}

/**
 * The node makes a file readable for the user that starts the container, but many images start as root and then change
 * their user. The warning ends once the service is deployed with this owner and mode.
 */
function warnOfUnknownReader(
  { fields, name }: ComposeService,
  { path, wanted }: ContentItem & { readonly path: string },
  file: DockerFile,
  { cluster, problems }: Conversion,
): void {
  const attributes = fileAttributesOf(file);
  const hasUser = /^[^:]/.test(fields.text('user') ?? '');
  if (file.source === undefined || file.uid !== undefined || isReadableForAll(attributes) || hasUser) return;
  const deployed = [...(cluster?.workloads.values() ?? [])].map(
    ({ workload }) => dockerContainersOf(templateOf(workload).metadata)[objectName(name)]?.files?.[path],
  );
  if (deployed.some((each) => deepEqual(each, file))) return;
  const { gid, mode, uid } = attributes;
  problems.warn(
    wanted.value.at,
    `${path} gets the owner ${uid}:${gid} and the mode ${mode.toString(8)}. If the image changes its user after the start, that user may be unable to read the file; set \`uid\` to that user's ID, or \`mode: 0444\``,
  );
}

/**
 * Keeps the deployed template if it differs only in the owners and write permissions of local files that all users can
 * read. These vary between checkouts, and the container can only read the files.
 */
export function withDeployedOwners(workload: Workload, deployed: Workload): Workload {
  const applied = appliedTemplate(deployed);
  const isSame = applied !== undefined && deepEqual(comparable(applied), comparable(templateOf(workload)));
  return isSame ? withTemplate(workload, () => applied) : workload;
}

function comparable({ metadata, spec }: PodTemplateSpec): unknown {
  const containers = Object.entries(dockerContainersOf(metadata)).map(([name, { files = {}, ...rest }]) => {
    const compared = Object.entries(files).map(([path, file]) => {
      const attributes = fileAttributesOf(file);
      return [path, isReadableForAll(attributes) ? { ...file, source: attributes.mode & 0o111 } : file];
    });
    return [name, compared, rest];
  });
  const annotations = { ...metadata?.annotations, [dockerContainersAnnotation]: containers };
  return JSON.parse(JSON.stringify([{ ...metadata, annotations }, spec]));
}
