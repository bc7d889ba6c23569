// What a return to an earlier release or to a backup brings back.
import { type ApiObject, deepEqual, isStopped, replacesCredential, type Secret } from '@berth/api';
import { isFileList, isVariablesSecret, privateFilesName } from '@berth/api/stack';
import { isIdle, templateOf } from '@berth/compose';
import { contentKey, contentsOf, isVersion, plainKey } from '../cluster/content-versions.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { isLogin, isWorkload } from '../records/release-content.ts';
import { type Check, containersIn, distinct, variablesIn } from './comparison.ts';
import { finding } from './findings.ts';
import { filesIn, textsAt } from './value-findings.ts';

/** A password may have been replaced because it has leaked. Other values, such as a build number, return unasked. */
export const earlierSecrets: Check = (running, { isRestore, objects, returnsTo }) => {
  if (returnsTo === undefined && !isRestore) return [];
  const remedy = isRestore
    ? 'To keep the present value, restore only the data, with --claim for each volume'
    : 'To keep the present value, deploy the earlier code from a checkout instead';
  const names = [...earlierVariables(running.objects, objects), ...earlierFiles(running.objects, objects)];
  return distinct(names).map((name) =>
    finding('earlier-secret', name, `${name} returns to a value that has been replaced`, remedy),
  );
};

/** The value of a failed release has replaced nothing while a service still runs with the earlier one. */
function earlierVariables(running: readonly ApiObject[], planned: readonly ApiObject[]): readonly string[] {
  const allIn = (objects: readonly ApiObject[]) =>
    containersIn(objects).flatMap((each) => [...variablesIn(each, objects)]);
  const present = allIn(running);
  return allIn(planned).flatMap(([name, { value }]) => {
    const same = present.flatMap(([other, variable]) => (other === name ? variable : []));
    const isReplaced = same.some((each) => each.isSecret && replacesCredential(name, each.value, value));
    return value !== '' && isReplaced && !same.some((each) => each.value === value) ? name : [];
  });
}

function earlierFiles(running: readonly ApiObject[], planned: readonly ApiObject[]): readonly string[] {
  const keys = containersIn(running).flatMap(({ workload }) => contentsOf(templateOf(workload).spec));
  const isOwnSecret = (each: ApiObject): each is Secret =>
    each.kind === 'Secret' &&
    !isVersion(each) &&
    !isLogin(each) &&
    !isVariablesSecret(each.metadata.name) &&
    !isFileList(each as Secret);
  return planned.filter(isOwnSecret).flatMap((secret) => {
    const { name = '' } = secret.metadata;
    const versions = running.filter((each) => keys.includes(contentKey(each)) && plainKey(each) === contentKey(secret));
    // No service mounts the password or the key of a site.
    const present = versions.length > 0 ? versions : running.filter((each) => contentKey(each) === contentKey(secret));
    return [...filesIn(secret)].flatMap(([file, earlier]) => {
      // A copy of mounted files may have nothing secret.
      const isCopy = name.endsWith(privateFilesName(''));
      const subject = (isCopy && file) || name;
      const isReplaced = (each: ApiObject): boolean => {
        const text = filesIn(each).get(file) ?? '';
        return isCopy ? replacesCredential(subject, text, earlier) : text !== earlier;
      };
      return present.length > 0 && present.every(isReplaced) ? subject : [];
    });
  });
}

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
