import { type VolumeNames, withVolumeNames } from '../stack/volume-wording.ts';
import { type HealthProblem, type ProblemSubject, subjectText } from './health-problem.ts';

/** Adds the field `volume` to an entry of the health model, if its claim belongs to a stack. */
export function withVolumeName<T extends { readonly volume?: string }>(
  entry: T,
  { name, namespace }: Omit<ProblemSubject, 'kind'>,
  names: VolumeNames,
): T {
  const volume = names.get(`${namespace}/${name}`);
  return volume === undefined ? entry : { ...entry, volume };
}

/** The texts of a problem for a person, in which a stack's volume has the name of its Compose file. */
export function problemTexts(problem: HealthProblem): Readonly<Record<'subject' | 'message' | 'action', string>> {
  const { action, message, subject, volume } = problem;
  const names = new Map(volume === undefined ? [] : [[`${subject.namespace}/${subject.name}`, volume]]);
  const shown = (text: string): string => withVolumeNames(text, names, subject.namespace);
  return { subject: shown(subjectText(subject)), message: shown(message), action: shown(action) };
}
