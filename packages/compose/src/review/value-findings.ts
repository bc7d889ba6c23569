// Compares values with the deployed objects themselves, so that no record needs a hash of one.
import { type ApiObject, type ConfigMap, deepEqual, isStopped } from '@berth/api';
import { withDigest } from '@berth/api/internal';
import { contentKey, isVersion } from '../cluster/content-versions.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import type { FileValue } from '../convert/file-facts.ts';
import { isIdle } from '../convert/idle-workloads.ts';
import { isLogin, isWorkload, objectsOfContent } from '../records/release-content.ts';
import { releaseWithInputs, replacedRelease } from '../records/release-inputs.ts';
import { decodeText, type Release } from '../records/release-records.ts';
import { type Check, containersIn, distinct } from './comparison.ts';
import { successions } from './data-findings.ts';
import { hostsIn, portsIn, routesIn } from './exposure.ts';
import { finding } from './findings.ts';
import { lostVariables } from './input-findings.ts';

/** The texts that a part of a stack has in these objects. */
function textsAt(
  objects: readonly ApiObject[],
  { part, service }: Pick<FileValue, 'part' | 'service'>,
): readonly string[] {
  if (service === undefined) {
    const content = objects.find((each) => contentKey(each) === part) as ConfigMap | undefined;
    const texts = Object.values({ ...content?.data, ...content?.binaryData });
    return part.startsWith('Secret/') ? texts.map((each) => decodeText(each)) : texts;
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

export const replacedValues: Check = (running, planned, facts) => {
  const { checkout } = facts;
  if (checkout === undefined) return [];
  const { objects, releases } = running;
  const earlierNames = new Map<string | undefined, string>(
    successions(objects, planned.objects).map(({ next, old }) => [next.name, old.name]),
  );
  const deploys = releases.filter(({ rollbackOf }) => rollbackOf === undefined);
  const replaced = checkout.untracked.flatMap((own) => {
    const place = { ...own, service: earlierNames.get(own.service) ?? own.service };
    const before = textsAt(objects, place);
    if (!isReplaced(before, textsAt(planned.objects, own), own.value)) return [];
    const having = deploys.filter(
      ({ content }) => content && deepEqual(textsAt(objectsOfContent(content, objects), place), before),
    );
    // A deploy of other services has the value too, but has not read it.
    const authors = having.filter((each, index) => index === 0 || each.origin?.untracked.includes(own.name) !== false);
    return { ...own, authors: authors.length > 0 ? authors : [replacedRelease(releases)] };
  });
  const last = releaseWithInputs(releases);
  const lost = lostVariables(last?.inputs, checkout.inputs).flatMap((name) =>
    last?.origin?.untracked.includes(name) ? { name, file: undefined, authors: [last] } : [],
  );
  const userOf = (release: Release | undefined) => release?.origin?.user ?? release?.user;
  const isOwn = (release: Release | undefined): boolean => (userOf(release) ?? checkout.user) === checkout.user;
  const foreign = [...replaced, ...lost].filter(
    ({ authors }) => !authors.some((each) => isOwn(each) && each?.origin?.checkout === checkout.id),
  );
  return [...Map.groupBy(foreign, ({ authors }) => authors.some(isOwn))].map(([isSameUser, all]) => {
    const names = distinct(all.map(({ name }) => name)).toSorted();
    const files = distinct(all.flatMap(({ file }) => file ?? [])).join(', ');
    const [first] = all[0]?.authors ?? [];
    const whose = `${isSameUser ? 'another checkout' : userOf(first)} deployed${first ? ` in release ${first.number}` : ''}`;
    return finding(
      isSameUser ? 'values-of-other-checkout' : 'values-of-other-user',
      `${names.join()}:${first?.number ?? 0}`,
      `this deploy replaces the values of ${names.join(', ')}, which ${whose}${files && `, with those of this machine's ${files}, which Git does not track`}`,
      `To give every deploy the same values, store the right ones with "${stackCommandLine('env import', facts)} FILE". A secret can use a stored variable with \`environment: NAME\``,
    );
  });
};

/** What a user should know before a rollback. */
export const rollbackEffects: Check = (running, { objects, returnsTo }) => {
  if (returnsTo === undefined) return [];
  const differs = (part: string, service?: string): boolean =>
    !deepEqual(...([running.objects, objects].map((all) => textsAt(all, { part, service })) as [unknown, unknown]));
  const deployed = containersIn(running.objects);
  const started = containersIn(objects).filter(
    ({ name, workload }) =>
      !returnsTo.oneOff.includes(name) && !isIdle(workload) && deployed.some((each) => each.name === name),
  );
  const lists = {
    'These secrets return to an earlier value': objects
      .filter((each) => each.kind === 'Secret' && !isVersion(each) && !isLogin(each) && differs(contentKey(each)))
      .map(({ metadata }) => metadata.name),
    'These variables return to an earlier value': started.flatMap(({ env = [], name }) =>
      env.flatMap((each) => (differs(`$${each.name}`, name) ? `${each.name} (${name})` : [])),
    ),
    'These stopped services start again': deployed.flatMap(({ name, workload }) =>
      isStopped(workload) && started.some((each) => each.name === name) ? name : [],
    ),
    'These one-off services are stopped, and do not run before the next deploy': objects.flatMap((each) =>
      isWorkload(each) && returnsTo.oneOff.includes(each.metadata.name ?? '') && !each.metadata.uid
        ? each.metadata.name
        : [],
    ),
  };
  return Object.entries(lists).flatMap(([title, names]) =>
    names.length === 0 ? [] : finding('rollback-effect', '', `${title}: ${distinct(names).join(', ')}`),
  );
};

/** A rehearsal has shown that the code from before a release fails on the data of that release. */
export const migratedData: Check = ({ releases }, { returnsData, returnsTo }, facts) => {
  if (returnsTo === undefined || returnsData) return [];
  const later = releases.filter(({ number }) => number > (returnsTo.rollbackOf ?? returnsTo.number));
  const sinceRestore = later.slice(later.findLastIndex(({ restoreOf }) => restoreOf !== undefined) + 1);
  const { number } = sinceRestore.findLast(({ rehearsal }) => rehearsal?.rollback === 'fails') ?? {};
  if (number === undefined) return [];
  const command = `${stackCommandLine('rollback', facts)} --data`;
  return [
    finding(
      'migrated-data',
      String(number),
      `in the rehearsal of release ${number}, the earlier code failed on the migrated data`,
      `To return the data too, run "${command}"`,
    ),
  ];
};
