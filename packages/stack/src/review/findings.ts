// What a review can find, and what follows from it.
import { nameSuggestion, shellWord } from '@berth/api';

/**
 * `refuses`: the change cannot work. `stops`: it needs an acceptance. `stops once`: the finding describes a state, whose
 * acceptance holds while the state lasts. Pipelines and Compose files name these codes, so none may be renamed.
 */
export const findingEffects = {
  obstacle: 'refuses',
  'other-data': 'stops',
  'earlier-data': 'stops',
  'unmounted-data': 'stops',
  'deleted-data': 'stops',
  'unimported-data': 'stops',
  'migrated-data': 'stops',
  'shared-directory': 'stops',
  'changed-file': 'stops',
  'lost-variable': 'stops',
  'earlier-secret': 'stops',
  'values-of-other-user': 'stops',
  'values-of-other-checkout': 'stops',
  'incomplete-settings': 'stops',
  'other-inputs': 'stops',
  'development-files': 'stops',
  'lost-host': 'stops',
  'lost-protection': 'stops',
  'opened-port': 'stops',
  'older-commit': 'stops',
  'missing-commit': 'stops',
  unrehearsed: 'stops',
  'default-value': 'stops once',
  'database-port': 'stops once',
  'unstored-file': 'stops once',
  'empty-variable': 'stops once',
  'file-danger': 'stops once',
  unchecked: 'stops once',
  'crash-outage': 'informs',
  'new-inputs': 'informs',
  'replaced-commit': 'informs',
  'rollback-effect': 'informs',
} as const;

export type FindingCode = keyof typeof findingEffects;

export interface Finding {
  readonly code: FindingCode;
  /** So narrow that its acceptance covers nothing else. */
  readonly subject: string;
  /** It contains no value of a variable or file. */
  readonly message: string;
  /** Absent if the message has it, or if nothing needs to be done. */
  readonly remedy?: string | undefined;
}

export function finding(code: FindingCode, subject: string, message: string, remedy?: string): Finding {
  return { code, subject, message, remedy };
}

export const findingText = ({ message, remedy }: Finding): string => (remedy ? `${message}. ${remedy}` : message);

/** What accepts this finding alone, in `--accept` and in `x-berth-accept`. */
export const acceptanceOf = ({ code, subject }: Pick<Finding, 'code' | 'subject'>): string => `${code}:${subject}`;

export const acceptancesOf = (findings: readonly Finding[]): readonly string[] => [
  ...new Set(findings.map(acceptanceOf)),
];

export function acceptFlags(findings: readonly Finding[]): string {
  return acceptancesOf(findings)
    .map((each) => `--accept ${shellWord(each)}`)
    .join(' ');
}

const codeOf = (acceptance: string): string => acceptance.replace(/:.*/s, '');

export const isLasting = (acceptance: string): boolean =>
  findingEffects[codeOf(acceptance) as FindingCode] === 'stops once';

/** What only a rehearsal finds. Each needs a subject, and `--yes` accepts none. */
export const rehearsalCodes = ['data-loss', 'long-lock'] as const;

export const isOfRehearsal = (acceptance: string): boolean =>
  rehearsalCodes.some((code) => code === codeOf(acceptance));

/** Why this is not `CODE` or `CODE:SUBJECT`. */
export function acceptanceFault(text: string): string | undefined {
  const code = codeOf(text);
  if (isOfRehearsal(text)) return /:./.test(text) ? undefined : `expected ${code}:NAME, got ${JSON.stringify(text)}`;
  const known = Object.entries(findingEffects).flatMap(([name, effect]) => (effect.startsWith('stops') ? name : []));
  if (known.includes(code)) return undefined;
  return `${code} is no finding that needs a confirmation${nameSuggestion(code, known) || `; expected one of ${known.join(', ')}`}`;
}

export function accepts(acceptance: string, found: Finding): boolean {
  return acceptance === found.code || acceptance === acceptanceOf(found);
}

export interface Findings {
  readonly findings: readonly Finding[];
  /** The acceptances that hold without a flag: those in the Compose file, and the lasting ones of earlier releases. */
  readonly standing?: readonly string[] | undefined;
}

export interface Consent {
  /** Accepts every finding that stops the change. */
  readonly yes?: boolean | undefined;
  /** Each is `CODE` or `CODE:SUBJECT`. */
  readonly accepted?: readonly string[] | undefined;
}

export type Decision = Readonly<Record<'obstacles' | 'open' | 'accepted' | 'notes', readonly Finding[]>>;

/** A change may begin if it has neither obstacles nor open findings. Every client and the leader decide with this. */
export function decide({ findings, standing = [] }: Findings, { accepted = [], yes }: Consent = {}): Decision {
  const decided = Object.groupBy(findings, (found): keyof Decision => {
    const effect = findingEffects[found.code];
    if (effect === 'refuses') return 'obstacles';
    if (effect === 'informs') return 'notes';
    const isAccepted = standing.includes(acceptanceOf(found)) || accepted.some((each) => accepts(each, found));
    return yes || isAccepted ? 'accepted' : 'open';
  });
  return { obstacles: [], open: [], accepted: [], notes: [], ...decided };
}
