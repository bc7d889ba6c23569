// What a review can find, and what follows from it.
import { nameSuggestion } from '@berth/api';
import { shellWord } from '../syntax/shell-words.ts';

type Response = 'refuse' | 'ask' | 'report';
type Harm = 'failure' | 'data' | 'values' | 'exposure' | 'code' | 'doubt' | 'risk' | 'note';

/** The response to each harm. A script cannot be asked, so it is refused only what would clearly be a wrong result. */
export const harms: Readonly<Record<Harm, Readonly<Record<'terminal' | 'script', Response>>>> = {
  failure: { terminal: 'refuse', script: 'refuse' },
  data: { terminal: 'ask', script: 'refuse' },
  values: { terminal: 'ask', script: 'refuse' },
  exposure: { terminal: 'ask', script: 'refuse' },
  code: { terminal: 'ask', script: 'refuse' },
  doubt: { terminal: 'ask', script: 'report' },
  risk: { terminal: 'report', script: 'report' },
  note: { terminal: 'report', script: 'report' },
};

/** Pipelines name these codes in `--accept`, so none may be renamed. */
export const findingHarms = {
  obstacle: 'failure',
  'other-data': 'data',
  'earlier-data': 'data',
  'values-of-other-user': 'values',
  'incomplete-settings': 'values',
  'empty-variable': 'values',
  'lost-host': 'exposure',
  'lost-protection': 'exposure',
  'opened-port': 'exposure',
  'older-commit': 'code',
  'values-of-other-checkout': 'doubt',
  'other-inputs': 'doubt',
  'development-files': 'doubt',
  'missing-commit': 'doubt',
  'unmounted-data': 'doubt',
  'migrated-data': 'doubt',
  'deleted-data': 'risk',
  'removed-protection': 'risk',
  'database-port': 'risk',
  'shared-directory': 'risk',
  'file-danger': 'risk',
  'crash-outage': 'note',
  unchecked: 'note',
  'new-variables': 'note',
  'rollback-effect': 'note',
} as const;

export type FindingCode = keyof typeof findingHarms;

export interface Finding {
  readonly code: FindingCode;
  readonly harm: Harm;
  /** So narrow that an acceptance which is left in a pipeline does not cover the next accident. */
  readonly subject: string;
  /** It contains no value of a variable or file. */
  readonly message: string;
  /** Absent if the message has it, or if nothing needs to be done. */
  readonly remedy?: string | undefined;
}

export function finding(code: FindingCode, subject: string, message: string, remedy?: string): Finding {
  return { code, harm: findingHarms[code], subject, message, remedy };
}

export const findingText = ({ message, remedy }: Finding): string => (remedy ? `${message}. ${remedy}` : message);

/** The argument of `--accept` for this finding alone. */
export const acceptanceOf = ({ code, subject }: Finding): string => `${code}:${subject}`;

export function acceptFlags(findings: readonly Finding[]): string {
  return [...new Set(findings.map((each) => `--accept ${shellWord(acceptanceOf(each))}`))].join(' ');
}

/** Why this is not `CODE` or `CODE:SUBJECT`. */
export function acceptanceFault(text: string): string | undefined {
  const [code = ''] = text.split(':');
  const known = Object.entries(findingHarms).flatMap(([name, harm]) => (harms[harm].terminal === 'ask' ? name : []));
  if (known.includes(code)) return undefined;
  return `${code} is no finding that needs a confirmation${nameSuggestion(code, known) || `; expected one of ${known.join(', ')}`}`;
}

export interface Consent {
  readonly canAsk: boolean;
  /** Accepts all that could be asked. */
  readonly yes?: boolean | undefined;
  /** Each is `CODE` or `CODE:SUBJECT`. */
  readonly accepted?: readonly string[] | undefined;
}

export function accepts(acceptance: string, found: Finding): boolean {
  return acceptance === found.code || acceptance === acceptanceOf(found);
}

/** A change may begin if nothing is refused, and the user has agreed to all that is to be asked. */
export function decide(
  findings: readonly Finding[],
  { accepted = [], canAsk, yes }: Consent,
): Readonly<Record<Response | 'accept', readonly Finding[]>> {
  const decided = Object.groupBy(findings, (found) => {
    const { script, terminal } = harms[found.harm];
    if (terminal === 'ask' && (yes || accepted.some((each) => accepts(each, found)))) return 'accept';
    return canAsk ? terminal : script;
  });
  return { refuse: [], ask: [], report: [], accept: [], ...decided };
}
