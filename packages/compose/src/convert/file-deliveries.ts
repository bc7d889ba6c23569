// The project files of a bind mount that is a path of the node or a claim. The node writes them when a container starts.
import { base64Encode, namespaceImage, podTemplateHash } from '@berth/api';
import { changedNames, type FileDelivery, type FileQuestion, fileDeliveryKey, fileDeliveryOf } from '@berth/api/stack';
import { originText } from '../document/problems.ts';
import { copiedAsBefore } from '../migrations/copied-files.ts';
import type { MountedFiles } from '../project/mounted-files.ts';
import { pathBelow, resolvePath } from '../syntax/file-path.ts';
import { shellWord } from '../syntax/shell-words.ts';
import { isBound } from './cluster-facts.ts';
import type { BindMount } from './declared-mounts.ts';
import { compareFiles, type FileList, namesToCompare, type Outcome } from './file-comparison.ts';
import { mountedFiles, sentFiles, untrackedMax, untrackedNames } from './file-lists.ts';
import { nameFor, namesText } from './local-files.ts';
import { type Conversion, metadataOf, objectName, present } from './object-parts.ts';
import { type ClaimPlace, type NodePlace, pinName } from './path-places.ts';
import { keyBelow, keyOf, localPath, projectPath } from './project-paths.ts';
import type { StackStorage } from './stack-storage.ts';
import { templateOf } from './workload-template.ts';

/** With the versions that it replaces, a list has to fit into a Secret. */
const listLengthMax = 500 * 1024;

interface Subject {
  readonly mount: BindMount;
  readonly place: NodePlace | ClaimPlace;
  readonly service: string;
  readonly storage: StackStorage;
  readonly checkout: MountedFiles;
  /** The deployed ones, that of the newest template first. */
  readonly bases: readonly FileDelivery[];
}

/** The name of the Secret with the list of the mount's files, and the image with their contents. */
export function fileDelivery(
  mount: BindMount,
  service: string,
  storage: StackStorage,
): { readonly secretName: string; readonly image: string | undefined } | undefined {
  const { conversion, places } = storage;
  const { cluster, files } = conversion;
  const [place, key] = [places.placeOf(mount), keyOf(mount, conversion)];
  const isOfProject = mount.isRelative || (key !== undefined && keyBelow('.', key) !== undefined);
  if (place.type === 'copy' || !isOfProject || cluster === undefined) return undefined;
  const prefix = nameFor('project', mount.path, conversion);
  const secretName = `${prefix}-${podTemplateHash(service)}`;
  const own = deployedDeliveries(secretName, conversion);
  const bases = own.length > 0 ? own : deployedDeliveries(prefix, conversion).slice(0, 1);
  const checkout = files.mountedFiles?.(localPath(mount.path, conversion));
  const changed = checkout && newDelivery({ mount, place, service, storage, checkout, bases });
  const delivery = changed ? { ...changed, path: projectPath(mount.path, conversion) } : bases[0];
  if (delivery === undefined) return undefined;
  const data = { [fileDeliveryKey]: base64Encode(new TextEncoder().encode(JSON.stringify(delivery))) };
  const metadata = metadataOf(conversion, secretName);
  storage.fileLists.set(secretName, { apiVersion: 'v1', kind: 'Secret', metadata, data });
  return { secretName, image: delivery.image };
}

function deployedDeliveries(name: string, { cluster }: Conversion): readonly FileDelivery[] {
  const names = [...(cluster?.workloads.values() ?? [])]
    .flatMap(({ serving, workload }) => [templateOf(workload), serving])
    .flatMap((template) => template?.spec?.volumes ?? [])
    .flatMap(({ secret }) => (`${secret?.secretName}-`.startsWith(`${name}-`) ? (secret?.secretName ?? []) : []));
  return [...new Set(names)].flatMap((each) => fileDeliveryOf(cluster?.secrets?.get(each)) ?? []);
}

/** Undefined if the deployed one stays. */
function newDelivery(subject: Subject): Omit<FileDelivery, 'path'> | undefined {
  const { mount, place, storage } = subject;
  const { cluster, hasLocalNodes } = storage.conversion;
  const writers = storage.places.mounts.filter(({ readOnly }) => !readOnly);
  const isWritten = (name: string): boolean =>
    writers.some(({ path }) => pathBelow(path, resolvePath(mount.path, name)) !== undefined);
  if (place.type === 'node' && place.isLocal && hasLocalNodes)
    return cluster?.lacksFileDelivery ? undefined : directDelivery(subject, isWritten);
  if (place.type === 'claim' || isWritten('')) return sentDelivery(subject);
  warnOfUnwritableFiles(subject);
  return undefined;
}

/** A read-only path becomes a copy when another checkout deploys it, unless it begins with a variable such as `$PWD`. */
function warnOfUnwritableFiles(subject: Subject): void {
  const { bases, checkout, mount, storage } = subject;
  const [base] = bases;
  if (base === undefined || mount.isRelative) return;
  const names = changedNames(base.files, sentFiles(checkout, [], base).files);
  if (names.length === 0) return;
  const relative = `./${projectPath(mount.path, storage.conversion)}`;
  const message = `the changes of ${namesText(names.map((name) => shownName(subject, name)))} are not deployed, because the service reads this path on its node. Write ${relative} as the source of the mount`;
  storage.conversion.problems.warn(mount.at, message, { danger: changedFile(subject, '') });
}

/** The service has the files already. The list restarts it, and is the base for a deploy from elsewhere. */
function directDelivery(
  { bases, checkout }: Subject,
  isWritten: (name: string) => boolean,
): Omit<FileDelivery, 'path'> | undefined {
  const [base] = bases;
  const whole = mountedFiles(checkout, isWritten, base);
  const list = fits(whole) ? whole : { files: { '*': checkout.digestOf(whole, { isPrivate: false }) }, untracked: [] };
  const { inode } = checkout;
  if (changedNames(base?.files ?? {}, list.files).length === 0 && base?.inode === inode) return undefined;
  return present({ id: checkout.digestOf([list.files, inode], { isPrivate: false }), ...list, replaces: {}, inode });
}

function sentDelivery(subject: Subject): Omit<FileDelivery, 'path'> | undefined {
  const { bases, checkout, mount, storage } = subject;
  const { conversion } = storage;
  const untracked = untrackedNames(checkout);
  if (untracked === undefined)
    warnOfOmission(
      subject,
      `more than ${untrackedMax.files} files or ${untrackedMax.bytes / 2 ** 20} MiB that Git does not track, so changes of those files are not deployed. Commit the files that the services need, and add the others to .gitignore`,
    );
  const local = sentFiles(checkout, untracked ?? [], bases[0]);
  const outcome = namesToCompare({ bases, local }).length === 0 ? undefined : compared(subject, local);
  if (outcome === undefined) return undefined;
  const { files, replaces } = outcome;
  const isSame = (base: FileList): boolean => changedNames(base.files, files).length === 0;
  if (bases.length > 0 ? bases.every(isSame) : Object.keys(files).length === 0) return undefined;
  const tag = checkout.digestOf(files, { isPrivate: outcome.untracked.length > 0 });
  const image = namespaceImage(conversion.namespace, `volumes/${nameFor('project', mount.path, conversion)}:${tag}`);
  const names = Object.keys(files).filter((name) => checkout.versionOf(name) === files[name]);
  storage.copies.set(image, { path: mount.path, image, origin: originText(mount.at), isReadOnly: true, names });
  return { id: checkout.digestOf(files, { isPrivate: false }), files, untracked: outcome.untracked, replaces, image };
}

/** Undefined if the files cannot be delivered, or until the nodes have answered. */
function compared(subject: Subject, local: FileList): Pick<Outcome, 'files' | 'replaces' | 'untracked'> | undefined {
  const { bases, checkout, mount, place, storage } = subject;
  const { conversion } = storage;
  const { cluster, problems } = conversion;
  const claim = place.type === 'claim' ? cluster?.claims.get(nameFor('dir', place.root, conversion)) : undefined;
  const isNew = place.type === 'claim' && place.from === undefined && !isBound(claim);
  if (cluster?.lacksFileDelivery) {
    const message = `changes in ${shownName(subject, '')} are not deployed until all nodes run this version of Berth. Upgrade the nodes first`;
    if (!isNew) problems.warn(mount.at, message, { danger: changedFile(subject, '') });
    return undefined;
  }
  if (!fits(local)) {
    warnOfOmission(subject, 'too many files to deploy their changes. Build them into an image, or add `:ro`');
    return undefined;
  }
  if (isNew) return { ...local, replaces: {} };
  const question = { ...placeInQuestion(subject), names: namesToCompare({ bases, local }) };
  const key = JSON.stringify(question);
  const remote = cluster?.nodeFiles?.get(key);
  if (remote === undefined) storage.fileQuestions.set(key, question);
  if (typeof remote === 'string')
    problems.error(mount.at, `the files of ${shownName(subject, '')} cannot be compared with the service's: ${remote}`);
  if (typeof remote !== 'object') return undefined;
  const root = place.type === 'claim' ? place.root : mount.path;
  const isAsCopied = copiedAsBefore(claim, () => conversion.files.measure?.(localPath(root, conversion)));
  const outcome = compareFiles({
    ...{ local, bases, remote, checkout },
    others: deployedDeliveries(nameFor('project', mount.path, conversion), conversion),
    isAsCopied: (name) => isAsCopied(pathBelow(root, resolvePath(mount.path, name)) ?? ''),
  });
  report(subject, outcome);
  return outcome;
}

function placeInQuestion({ mount, place, service, storage }: Subject): Omit<FileQuestion, 'names'> {
  const { conversion } = storage;
  const pin = pinName(objectName(storage.mainOf(service)?.name ?? service), conversion);
  if (place.type === 'node') return { claim: pin, hostPath: place.path };
  const subPath = pathBelow(place.root, mount.path) ?? '';
  if (place.from !== undefined) return { claim: pin, hostPath: place.from, subPath };
  return { claim: nameFor('dir', place.root, conversion), subPath };
}

function report(subject: Subject, { blocked, conflicts, data, untracked }: Outcome): void {
  const { mount, service, storage } = subject;
  const { namespace, problems, stack } = storage.conversion;
  const shown = (names: readonly string[]): string => namesText(names.map((name) => shownName(subject, name)));
  if (blocked.length > 0)
    problems.error(
      mount.at,
      `${shown(blocked)} cannot be deployed, because ${service} has a directory at that path, or a file or a symbolic link in place of a parent directory. Move that away, or choose another name`,
    );
  if (data.length > 0)
    problems.warn(
      mount.at,
      `${shown(data)} count as data and are not deployed, because Git does not track them, and the services write their own. To deploy such a file, commit it`,
    );
  for (const name of conflicts) {
    const copy = `berth stack cp ${stack} ${shellWord(`${service}:${resolvePath(mount.target, name)}`)} /tmp/${namespace === stack ? '' : ` -n ${namespace}`}`;
    const ifData = untracked.includes(name) ? 'remove it from this checkout' : 'remove it from Git and ignore it';
    problems.warn(
      mount.at,
      `${shownName(subject, name)} has changed both in this checkout and on its node. The deploy replaces the service's version, of which the node keeps a copy. To merge the changes first, get that version with "${copy}". If the file is data, ${ifData}`,
      { danger: changedFile(subject, name) },
    );
  }
}

function warnOfOmission(subject: Subject, text: string): void {
  const { mount, storage } = subject;
  const name = `unsent-files:${projectPath(mount.path, storage.conversion)}`;
  storage.conversion.problems.warnOfDanger(mount.at, name, `${shownName(subject, '')} has ${text}`);
}

function changedFile({ mount, storage }: Subject, name: string) {
  return { code: 'changed-file', subject: projectPath(resolvePath(mount.path, name), storage.conversion) } as const;
}

function shownName({ mount, storage }: Subject, name: string): string {
  return localPath(resolvePath(mount.path, name), storage.conversion);
}

function fits(list: FileList): boolean {
  return JSON.stringify(list).length <= listLengthMax;
}
