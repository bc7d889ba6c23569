// Which data is behind each mounted path, before and after.
import {
  type ApiObject,
  deepEqual,
  imageBaseName,
  imageNamespace,
  type PersistentVolumeClaim,
  pathLabel,
  volumeLabelOf,
} from '@berth/api';
import { databaseKinds } from '@berth/api/databases';
import { convertedFromAnnotation, copiedFilesAnnotation, pendingConversion, projectPathsOf } from '@berth/api/stack';
import {
  dockerNameOf,
  isBound,
  type Mount,
  mountsIn,
  pathBelow,
  recordedImageFacts,
  resolvePath,
  stackLabel,
} from '@berth/compose';
import { type Check, containersIn, distinct, type ServiceContainer } from './comparison.ts';
import { type Finding, finding } from './findings.ts';

/** A volume, or a directory of a node or an NFS server. */
interface Store {
  /** Equal for the same data. */
  readonly place: string;
  /** As the Compose file names it. */
  readonly label: string;
  /** Unlike the label, it changes with the `name` of a volume. */
  readonly name: string;
  readonly text: string;
  readonly hasData: boolean;
  /** It is a bind mount, so it may be code that was mounted without `:ro`. */
  readonly isDirectory: boolean;
  readonly mountHint: string;
}

/** A path of a node cannot be inspected, so only its name shows that it is a configuration file. */
const configFile = /(?:\.(?:conf|cfg|cnf|ini|ya?ml|toml|xml|env|sh|sql|pem|crt|key|sock)|\/[A-Z][a-z]+file)$/;

/** Finds the store of a mount among these objects. It has data only if `running` uses it for that. */
export function storesOf(
  running: readonly ApiObject[],
  planned: readonly ApiObject[],
): (mount: Mount) => Store | undefined {
  const all = [...running, ...planned];
  const claims = new Map(
    claimsIn(all)
      .toReversed()
      .map((each) => [each.metadata.name, each]),
  );
  const recorded = all.flatMap(({ metadata }) => Object.entries(projectPathsOf(metadata) ?? {}));
  const labels = new Map(recorded.map(([key, { path }]) => [path, pathLabel(key)]));
  const written = containersIn(running)
    .flatMap(mountsOf)
    .filter(({ isWrittenPath }) => isWrittenPath)
    .flatMap((mount) => sourceOf(mount) ?? []);
  return ({ source: { hostPath, nfs, persistentVolumeClaim }, subPath }) => {
    if (persistentVolumeClaim !== undefined) {
      const { claimName: place } = persistentVolumeClaim;
      const claim = claims.get(place);
      const label = claim ? volumeLabelOf(claim) : place;
      const mountHint = `a volume with \`name: ${dockerNameOf(claim) ?? place}\`${subPath ? ` and \`subpath: ${subPath}\`` : ''}`;
      const isDirectory = claim?.metadata.annotations?.[copiedFilesAnnotation] !== undefined;
      const name = dockerNameOf(claim) ?? label;
      return { place, label, name, text: `the claim ${place}`, hasData: isBound(claim), isDirectory, mountHint };
    }
    const place = hostPath?.path ?? (nfs && `${nfs.server}:${nfs.path}`);
    if (place === undefined) return undefined;
    const hasData =
      !hostPath || (written.some((each) => pathBelow(each, place) !== undefined) && !configFile.test(place));
    const label = labels.get(place) ?? place;
    return { place, label, name: label, text: place, hasData, isDirectory: !nfs, mountHint: `\`${place}\`` };
  };
}

function claimsIn(objects: readonly ApiObject[]): readonly PersistentVolumeClaim[] {
  return objects.filter(({ kind }) => kind === 'PersistentVolumeClaim') as PersistentVolumeClaim[];
}

export function mountsOf({ name, workload }: ServiceContainer): readonly Mount[] {
  return mountsIn(workload).filter(({ container }) => container === name);
}

/** The mount that has this path, and the path's place within its source. */
function mountAt(container: ServiceContainer, path: string): (Mount & { readonly inner: string }) | undefined {
  const [mount] = mountsOf(container)
    .filter((each) => pathBelow(each.path, path) !== undefined)
    .toSorted((one, other) => other.path.length - one.path.length);
  return mount && { ...mount, inner: resolvePath(`/${mount.subPath ?? ''}`, pathBelow(mount.path, path) ?? '') };
}

const sourceOf = ({ source }: Mount) => source.persistentVolumeClaim?.claimName ?? source.hostPath?.path;

/** Each planned service with the running one that it replaces, which may have another name. */
export function successions(
  running: readonly ApiObject[],
  planned: readonly ApiObject[],
): readonly Record<'next' | 'old', ServiceContainer>[] {
  const [before, after] = [containersIn(running), containersIn(planned)];
  const named = (all: typeof before, { name }: ServiceContainer) => all.find((each) => each.name === name);
  const added = after.filter((each) => !named(before, each));
  const removed = before.filter((each) => !named(after, each));
  const programOf = ({ args, command, image = '' }: ServiceContainer) => [
    imageNamespace(image) ?? imageBaseName(image),
    command,
    args,
  ];
  const storedIn = (container: ServiceContainer) => mountsOf(container).filter(sourceOf);
  const shares = (old: ServiceContainer, next: ServiceContainer): boolean =>
    storedIn(old).some((mount) => storedIn(next).map(sourceOf).includes(sourceOf(mount)));
  // Unrelated images have `/data`, but a directory in `/var/lib` is named after its program.
  const resembles = (old: ServiceContainer, next: ServiceContainer): boolean => {
    const common = storedIn(old).filter(({ path }) => mountAt(next, path));
    const isSame = deepEqual(programOf(old), programOf(next)) && (common.length > 0 || storedIn(old).length === 0);
    return isSame || common.some(({ path }) => path.startsWith('/var/lib/'));
  };
  return after.flatMap((next) => {
    const similar = removed.filter((each) => resembles(each, next));
    const old =
      named(before, next) ??
      similar.find((each) => shares(each, next)) ??
      similar.find((each) => !added.some((other) => resembles(each, other) && shares(each, other)));
    return old ? [{ old, next }] : [];
  });
}

/** The paths to compare. The program's data directory may move, with the `VOLUME` of its image or with a variable. */
function comparedPaths(old: ServiceContainer, next: ServiceContainer): readonly (readonly [string, string])[] {
  const factsOf = ({ workload }: ServiceContainer) => [...recordedImageFacts(workload).values()];
  const volumesOf = (own: ServiceContainer) =>
    factsOf(own).flatMap(({ volumes }) => volumes.map((each) => resolvePath('/', each)));
  const [gone, added] = [old, next].map((own) =>
    volumesOf(own).find((path) => !volumesOf(own === old ? next : old).includes(path)),
  );
  const settingOf = ({ env }: ServiceContainer, variable: string) => env?.find(({ name }) => name === variable)?.value;
  const [variable] = databaseKinds
    .flatMap(({ directoryVariable }) => directoryVariable ?? [])
    .filter(({ name }) => settingOf(old, name) || settingOf(next, name));
  const [oldOwn, nextOwn] = [old, next].map((own) => factsOf(own).find((each) => each.dataDirectory)?.dataDirectory);
  // The record of 0.6.0 lacks the image's own directory.
  const imageDirectories = [oldOwn ?? (old.image === next.image ? nextOwn : undefined), nextOwn];
  // A read-only mount within a volume only adds files, such as a config.
  const mounts = [
    ...mountsOf(old),
    ...mountsOf(next).filter((each) => each.isWrittenPath || each.source.persistentVolumeClaim),
  ];
  const [from, to] = variable
    ? [old, next].map(
        (own, index) =>
          settingOf(own, variable.name) ?? imageDirectories[index] ?? volumesOf(own)[0] ?? variable.default,
      )
    : imageDirectories.every(Boolean)
      ? imageDirectories
      : [gone, added];
  const paths = distinct(mounts.map(({ path }) => path)).map((path) => [path, path] as const);
  return from && to && from !== to ? [...paths, [from, to]] : paths;
}

function isPending({ place }: Store, planned: readonly ApiObject[]): boolean {
  const claim = claimsIn(planned).find(({ metadata }) => metadata.name === place);
  return claim?.metadata.annotations?.[convertedFromAnnotation] === pendingConversion;
}

function conversionFinding({ label, name }: Store): Finding {
  return finding(
    'other-data',
    name,
    `the stack is protected, so ${label} becomes a volume, which can have a standby copy. Its services stop while the data is copied`,
    'The directory stays on the node, but they no longer see changes in it',
  );
}

export const otherData: Check = (running, planned) => {
  const storeOf = storesOf(running.objects, planned.objects);
  return successions(running.objects, planned.objects).flatMap(({ next, old }) =>
    comparedPaths(old, next).flatMap(([from, to]) => {
      const [had, gets] = [mountAt(old, from), mountAt(next, to)];
      const [store, other] = [had && storeOf(had), gets && storeOf(gets)];
      if (had?.source.hostPath && other && isPending(other, planned.objects)) return conversionFinding(other);
      if (!had || !store?.hasData) return [];
      const isAt = (key: 'label' | 'place'): boolean =>
        resolvePath(store[key], `.${had.inner}`) === (other && resolvePath(other[key], `.${gets?.inner}`));
      // A deploy follows a project directory that the user has moved on its node.
      const isMoved = !planned.returnsTo && had.source.hostPath && isAt('label');
      const isCode = store.isDirectory && !other && (gets?.source.configMap || gets?.source.secret || gets?.isSeeded);
      if (isAt('place') || isMoved || isCode) return [];
      const part = gets === undefined || gets.inner === '/' ? '' : gets.inner;
      const isEmpty = gets?.source.persistentVolumeClaim && !other?.hasData && !gets.isSeeded;
      const effect = !other
        ? 'no volume'
        : isEmpty
          ? 'an empty volume'
          : `other data (${part && `${part} in `}${other.text})`;
      const data = old.name === next.name ? 'Its data' : `The data of the removed service ${old.name}`;
      const undo =
        from === to ? `mount ${store.mountHint} at ${had.path}` : `keep the image and PGDATA, or move the data`;
      return finding(
        'other-data',
        other ? other.name + part : `${next.name}:${to}`,
        `${next.name} gets ${effect} at ${to}. ${data} ${from === to ? '' : `from ${from} `}stays in ${store.text}`,
        `To keep using it, ${planned.returnsTo ? 'deploy the earlier code with the present volumes instead' : undo}`,
      );
    }),
  );
};

/** After `rm`, only the claims are left, and nothing records where they were mounted. */
export const unmountedData: Check = (running, planned, { stack }) => {
  if (containersIn(running.objects).length > 0) return [];
  const storeOf = storesOf(running.objects, planned.objects);
  const mounts = containersIn(planned.objects).flatMap(mountsOf);
  const kept = claimsIn(running.objects)
    .filter((each) => isBound(each) && each.metadata.labels?.[stackLabel] === stack)
    .filter(({ metadata }) => !mounts.map(sourceOf).includes(metadata.name))
    .flatMap((each) => dockerNameOf(each) ?? []);
  return mounts.flatMap((mount) => {
    const store = storeOf(mount);
    if (kept.length === 0 || !store || store.hasData || store.isDirectory) return [];
    return finding(
      'unmounted-data',
      store.name,
      `${mount.container} gets an empty volume at ${mount.path}, and the stack has data that no service mounts`,
      `To keep using it, mount a volume with ${kept.map((name) => `\`name: ${name}\``).join(' or ')}`,
    );
  });
};
