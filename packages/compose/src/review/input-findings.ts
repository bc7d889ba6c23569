// Compares the files and the names of the variables with those of the deployed release.
import { deepEqual } from '@berth/api';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { recordedImageFacts } from '../convert/cluster-facts.ts';
import { type PresentInputs, type ReleaseInputs, releaseWithInputs } from '../records/release-inputs.ts';
import { baseName } from '../syntax/file-path.ts';
import { shellWord } from '../syntax/shell-words.ts';
import { type Check, containersIn, type ReviewFacts, type RunningStack } from './comparison.ts';
import { finding } from './findings.ts';

export const hasOverride = ({ files }: ReleaseInputs): boolean =>
  files.some((path) => baseName(path).includes('.override.'));

export function lostVariables(
  earlier: ReleaseInputs | undefined,
  { recorded, wants }: PresentInputs,
): readonly string[] {
  return (earlier?.variables ?? []).filter((name) => !recorded.variables.includes(name) && wants(name));
}

/** One text for each difference, except for the new variables that ordinary development adds. */
function differences(earlier: ReleaseInputs, inputs: PresentInputs): readonly string[] {
  const { imported, recorded: present } = inputs;
  const change = (title: string, listOf: (inputs: ReleaseInputs) => readonly string[]): readonly string[] => {
    const [before, now] = [earlier, present].map((each) => listOf(each).join(', ') || 'none');
    return before === now ? [] : [`${title}: ${now} (before: ${before})`];
  };
  const lost = lostVariables(earlier, inputs);
  const environmentOf = ({ envFiles, hasStoredSettings }: ReleaseInputs): readonly string[] =>
    hasStoredSettings ? ['stored settings', ...envFiles] : envFiles;
  const isImported =
    present.hasStoredSettings &&
    present.envFiles.length === 0 &&
    !earlier.hasStoredSettings &&
    earlier.envFiles.every((path) => imported.includes(path));
  return [
    ...change('Compose files', ({ files }) => files.map((path) => (path === '-' ? 'standard input' : path))),
    ...(isImported ? [] : change('environment files', environmentOf)),
    ...change('profiles', ({ profiles }) => profiles),
    ...(lost.length > 0 ? [`variables that are no longer set: ${lost.join(', ')}`] : []),
  ];
}

/** The remedy, if the inputs differ and the user has not chosen that. Other flags do not make up for Compose files. */
export function forgottenFiles({ objects, releases }: RunningStack, { checkout }: ReviewFacts): string | undefined {
  if (checkout === undefined) return undefined;
  const [earlier, present] = [releaseWithInputs(releases)?.inputs, checkout.inputs.recorded];
  const remedy = 'No Compose file was chosen: choose the files with -c';
  if (earlier === undefined) {
    if (containersIn(objects).length === 0) return undefined;
    if (present.hasStoredSettings) return `The stored settings may be incomplete. ${settingsRemedy}`;
    return present.isChosen ? undefined : `The deployed release has no record of its files. ${remedy}`;
  }
  const choosesVariables = present.hasStoredSettings || present.envFiles.some((path) => baseName(path) !== '.env');
  const choosesProfiles = checkout.namesProfiles && deepEqual(earlier.envFiles, present.envFiles);
  const isChosen =
    present.isChosen || (deepEqual(earlier.files, present.files) && (choosesVariables || choosesProfiles));
  return isChosen || differences(earlier, checkout.inputs).length === 0 ? undefined : remedy;
}

const settingsRemedy = 'Store the other files with `berth stack env use` and `berth stack env import`';

export const inputFindings: Check = (running, planned, facts) => {
  if (facts.checkout === undefined) return [];
  const { earlierCommand, inputs } = facts.checkout;
  const overruled = inputs.overruled.map(({ names, path }) =>
    finding(
      'incomplete-settings',
      names.join(),
      `the services get ${names.join(', ')} from this machine's ${path}, and not the stored values`,
      `To replace that file with one for this stack, run "${stackCommandLine('env import', facts)} FILE --as ${shellWord(path)}"`,
    ),
  );
  const { inputs: earlier, number } = releaseWithInputs(running.releases) ?? {};
  if (earlier === undefined)
    return [...overruled, ...(inputs.recorded.hasStoredSettings ? firstSettings(running, planned, facts) : [])];
  const lines = differences(earlier, inputs);
  const added = inputs.recorded.variables.filter((name) => !earlier.variables.includes(name)).join(', ');
  const message = `the inputs of this deploy differ from those of release ${number}: ${lines.join('; ')}`;
  const remedy = earlierCommand && `Release ${number} was deployed with: ${earlierCommand}`;
  return [
    ...overruled,
    ...(lines.length > 0 ? [finding('other-inputs', String(number), message, remedy)] : []),
    ...(added ? [finding('new-variables', '', `Since release ${number}, the stack has new variables: ${added}`)] : []),
  ];
};

/** Without recorded inputs, only the running services can show whether the first settings are complete. */
const firstSettings: Check = (running, planned) => {
  const containers = containersIn(planned.objects);
  const losses = containersIn(running.objects).flatMap(({ env = [], name, volumeMounts = [], workload }) => {
    const next = containers.find((each) => each.name === name);
    if (next === undefined) return `the service ${name}`;
    const kept = [
      ...[...recordedImageFacts(workload).values()].flatMap(({ volumes }) => volumes),
      ...(next.volumeMounts ?? []).map(({ mountPath }) => mountPath),
    ];
    const variables = env.filter(
      (own) => !next.env?.some((each) => each.name === own.name && (each.value ?? '') === (own.value ?? '')),
    );
    return [
      ...volumeMounts.flatMap(({ mountPath }) => (kept.includes(mountPath) ? [] : `the mount ${mountPath} of ${name}`)),
      ...variables.map((each) => `the value of ${each.name} in ${name}`),
    ];
  });
  const message = `the stored settings may be incomplete, because this would be lost: ${losses.join(', ')}`;
  return losses.length === 0 ? [] : [finding('incomplete-settings', 'first', message, settingsRemedy)];
};
