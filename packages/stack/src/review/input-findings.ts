// Compares the files and the names of the variables with those of the deployed release.
import { deepEqual, shellWord } from '@berth/api';
import { baseName, recordedImageFacts } from '@berth/compose';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { type PresentInputs, type ReleaseInputs, releaseWithInputs } from '../records/release-inputs.ts';
import { type Check, containersIn } from './comparison.ts';
import { isPublic, openedPorts, portsIn } from './exposure.ts';
import { finding } from './findings.ts';

const isOverride = (path: string): boolean => baseName(path).includes('.override.');

interface Difference {
  readonly text: string;
  /** An input is left out, or one is used that the user has not named. */
  readonly mayBeForgotten: boolean;
}

function differences(earlier: ReleaseInputs, { imported, recorded: present }: PresentInputs): readonly Difference[] {
  const change = (title: string, listOf: (inputs: ReleaseInputs) => readonly string[]): readonly Difference[] => {
    const [before, now] = [listOf(earlier), listOf(present)];
    // A pipeline may write a file to another temporary path in each job. Without Git, a path depends on the directory.
    const isMoved = (path: string, other: string): boolean =>
      path.startsWith('/') ? other.startsWith('/') : present.isChosen && other.endsWith(`/${path}`);
    const isKept = (path: string): boolean =>
      now.some((each) => each === path || (!before.includes(each) && isMoved(path, each)));
    const isUnnamed = (each: string): boolean => isOverride(each) && !present.isChosen && !present.hasStoredSettings;
    const mayBeForgotten = !before.every(isKept) || now.some((each) => !before.includes(each) && isUnnamed(each));
    const text = `${title}: ${now.join(', ') || 'none'} (before: ${before.join(', ') || 'none'})`;
    return deepEqual(before, now) ? [] : [{ text, mayBeForgotten }];
  };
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
    // The running services of other profiles are updated too.
    ...change('profiles', ({ profiles }) => profiles).map((each) => ({ ...each, mayBeForgotten: false })),
  ];
}

/** Without recorded inputs, nothing shows that the override file is meant for this stack, and not for development. */
export const developmentFiles: Check = (running, planned, { checkout }) => {
  const present = checkout?.inputs.recorded;
  if (!present || present.isChosen || present.hasStoredSettings || releaseWithInputs(running.releases)) return [];
  const override = present.files.find(isOverride);
  const ports = openedPorts(portsIn(running.objects), portsIn(planned.objects)).filter(isPublic);
  if (override === undefined || ports.length === 0) return [];
  const message = `this deploy uses ${override}, which you have not chosen, and would open ${ports.map(({ text }) => text).join(', ')}, also through a firewall on the machine`;
  return [finding('development-files', override, message, 'Choose the files with -c')];
};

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
  const message = `the inputs of this deploy differ from those of release ${number}: ${lines.map(({ text }) => text).join('; ')}`;
  const remedy = earlierCommand && `Release ${number} was deployed with: ${earlierCommand}`;
  const code = lines.some(({ mayBeForgotten }) => mayBeForgotten) ? 'other-inputs' : 'new-inputs';
  return [
    ...overruled,
    ...(lines.length > 0 ? [finding(code, String(number), message, remedy)] : []),
    ...(added ? [finding('new-inputs', '', `Since release ${number}, the stack has new variables: ${added}`)] : []),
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
