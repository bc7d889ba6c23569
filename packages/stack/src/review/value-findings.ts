// Compares values with the deployed objects themselves, so that a record needs a hash only of a build's argument.
import { type ApiObject, type ConfigMap, deepEqual, podTemplateHash, replacesCredential, withDigest } from '@berth/api';
import { privateFilesName } from '@berth/api/stack';
import type { FileValue } from '@berth/compose';
import { contentKey } from '../cluster/content-versions.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { objectsOfContent } from '../records/release-content.ts';
import { type ReleaseOrigin, replacedRelease } from '../records/release-inputs.ts';
import { decodeText, type Release } from '../records/release-records.ts';
import { type Check, containersIn, distinct } from './comparison.ts';
import { successions } from './data-findings.ts';
import { hostsIn, portsIn, routesIn } from './exposure.ts';
import { finding } from './findings.ts';

/** The texts of a ConfigMap or Secret. In a copy of a directory, a key begins with a number, which is left out. */
export function filesIn(object: ApiObject | undefined): ReadonlyMap<string, string> {
  const { binaryData = {}, data = {}, kind } = (object as ConfigMap | undefined) ?? {};
  const texts = [
    ...Object.entries(data).map(([key, text]) => [key, kind === 'Secret' ? decodeText(text) : text] as const),
    ...Object.entries(binaryData).map(([key, text]) => [key, decodeText(text)] as const),
  ];
  const files = Map.groupBy(texts, ([key]) => key.replace(/^\d+-/, ''));
  return new Map([...files].map(([name, same]) => [name, same.map(([, text]) => text).join('\0')]));
}

/** The texts that a part of a stack has in these objects. */
export function textsAt(
  objects: readonly ApiObject[],
  { entry, part, service }: Pick<FileValue, 'entry' | 'part' | 'service'>,
): readonly string[] {
  if (service === undefined) {
    const keys = [part, privateFilesName(part.replace('ConfigMap/', 'Secret/'))];
    const files = filesIn(objects.find((each) => keys.includes(contentKey(each))));
    return [...files].flatMap(([name, text]) => ((entry ?? name) === name ? text : []));
  }
  if (part === 'hosts') return hostsIn(routesIn(objects).filter((each) => each.service === service));
  if (part === 'ports')
    return portsIn(objects).flatMap((each) => (each.service === service ? `${each.address}:${each.number}` : []));
  const {
    args = [],
    command = [],
    env = [],
    image = '',
  } = containersIn(objects).find(({ name }) => name === service) ?? {};
  if (part === 'image') return [withDigest(image, undefined)];
  const texts =
    part === 'command' ? [...command, ...args] : env.flatMap(({ name, value }) => (part === `$${name}` && value) || []);
  return texts.map((each) => each.replaceAll(/\$\$(?=[$(])/g, '$'));
}

/** A commit may change the text around a variable. Its value is then in the old text too, with the same neighbours. */
function isReplaced(before: readonly string[], after: readonly string[], value = ''): boolean {
  if (before.every((each) => after.includes(each))) return false;
  const [old, parts] = [`\0${before.join('\0')}\0`, `\0${after.join('\0')}\0`.split(value)];
  return (
    value === '' ||
    parts.slice(1).some((next, index) => !old.includes(`${parts[index]?.slice(-1)}${value}${next.slice(0, 1)}`))
  );
}

const buildValueKey = ({ name, service }: FileValue): string => `${service}/${name}`;

export function buildValuesOf(values: readonly FileValue[]): ReleaseOrigin['buildValues'] {
  const used = values.filter(({ part }) => part === 'build');
  if (used.length === 0) return undefined;
  return Object.fromEntries(used.map((each) => [buildValueKey(each), podTemplateHash(each.value)]));
}

/** The releases that have built the running image with its value, if this deploy takes another one from a file. */
function buildAuthors(own: FileValue, wanted: ReleaseOrigin['buildValues'], releases: readonly Release[]) {
  const key = buildValueKey(own);
  const hashOf = (release: Release | undefined) => release?.origin?.buildValues?.[key];
  const { number = 0, rollbackOf = number } = replacedRelease(releases) ?? {};
  const deployed = hashOf(
    replacedRelease(releases.filter((each) => each.number <= rollbackOf && hashOf(each) !== undefined)),
  );
  const isKept = own.file === undefined || deployed === undefined || (wanted?.[key] ?? deployed) === deployed;
  return isKept ? [] : releases.filter((each) => hashOf(each) === deployed);
}

export const replacedValues: Check = (running, planned, facts) => {
  const { checkout } = facts;
  if (checkout === undefined) return [];
  const { objects, releases } = running;
  const earlierNames = new Map<string | undefined, string>(
    successions(objects, planned.objects).map(({ next, old }) => [next.name, old.name]),
  );
  const deploys = releases.filter(({ rollbackOf }) => rollbackOf === undefined);
  const services = containersIn(objects).map(({ name }) => name);
  const replaced = checkout.untracked.flatMap((own) => {
    const place = { ...own, service: earlierNames.get(own.service) ?? own.service };
    if (place.service !== undefined && !services.includes(place.service)) return [];
    if (own.part === 'build') return { ...own, authors: buildAuthors(own, checkout.buildValues, releases) };
    const before = textsAt(objects, place);
    const after = textsAt(planned.objects, own);
    // An `env_file` gives a service every line of this machine, also one that the project does not know.
    const isNewLine = own.value === undefined && before.length === 0 && after.length > 0 && place.service !== undefined;
    if (isNewLine) return { ...own, authors: deploys.filter(({ origin }) => origin).slice(-1) };
    // Each job has another build number, and each machine other hidden files.
    const isOrdinary =
      (own.file === undefined || own.entry !== undefined) && !replacesCredential(own.name, before.join(), after.join());
    if (isOrdinary || !isReplaced(before, after, own.value)) return [];
    const having = deploys.filter(
      ({ content }) => content && deepEqual(textsAt(objectsOfContent(content, objects), place), before),
    );
    // A deploy of other services has the value too, but has not read it.
    const authors = having.filter((each, index) => index === 0 || each.origin?.untracked.includes(own.name) !== false);
    return { ...own, authors: authors.length > 0 ? authors : [replacedRelease(releases)] };
  });
  const userOf = (release: Release | undefined) => release?.origin?.user ?? release?.user;
  const isOwn = (release: Release | undefined): boolean => (userOf(release) ?? checkout.user) === checkout.user;
  const foreign = replaced.filter(
    ({ authors }) =>
      authors.length > 0 && !authors.some((each) => isOwn(each) && each?.origin?.checkout === checkout.id),
  );
  return [...Map.groupBy(foreign, ({ authors }) => authors.some(isOwn))].map(([isSameUser, all]) => {
    const names = distinct(all.map(({ name }) => name)).toSorted();
    const files = distinct(all.map(({ file }) => file ?? 'shell')).join(', ');
    const [first] = all[0]?.authors ?? [];
    const whose = `${isSameUser ? 'another checkout' : userOf(first)} deployed${first ? ` in release ${first.number}` : ''}`;
    return finding(
      isSameUser ? 'values-of-other-checkout' : 'values-of-other-user',
      `${names.join()}:${first?.number ?? 0}`,
      `this deploy replaces the values of ${names.join(', ')}, which ${whose}, with those of this machine's ${files}, which Git does not track`,
      `To give every deploy the same values, store the right ones with "${stackCommandLine('env import', facts)} FILE". A secret can use a stored variable with \`environment: NAME\``,
    );
  });
};
