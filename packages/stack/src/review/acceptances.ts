// The acceptances that need no flag, and what a release remembers of them.
import { replacedRelease } from '../records/release-inputs.ts';
import type { ReleaseSummary, RememberedAcceptances } from '../records/release-records.ts';
import {
  acceptanceFault,
  acceptanceOf,
  type Finding,
  type Findings,
  finding,
  isLasting,
  isOfRehearsal,
  type rehearsalCodes,
} from './findings.ts';

type Recorded = Pick<ReleaseSummary, 'lasting' | 'result' | 'spent'>;

/** Removes one item of `all` for each item of `taken`. */
function without(all: readonly string[], taken: readonly string[]): readonly string[] {
  return taken.reduce((rest, each) => (rest.includes(each) ? rest.toSpliced(rest.indexOf(each), 1) : rest), all);
}

/** An entry of the file accepts one change. If it stays there, it must not accept the next accident. */
export function withStanding(
  findings: readonly Finding[],
  releases: readonly Recorded[],
  committed: readonly string[] = [],
): Findings {
  const unused = without(committed, replacedRelease(releases)?.spent ?? []);
  const standing = [...unused, ...(releases.at(-1)?.lasting ?? [])];
  const faults = committed.flatMap((entry) => {
    const fault =
      acceptanceFault(entry) ?? (/:./.test(entry) ? undefined : `expected CODE:SUBJECT, got ${JSON.stringify(entry)}`);
    return fault === undefined ? [] : finding('obstacle', '', `x-berth-accept: ${fault}`);
  });
  const explained = findings.map((found) => {
    const entry = acceptanceOf(found);
    if (!committed.includes(entry) || standing.includes(entry)) return found;
    const note = `An earlier release has used the entry ${entry} of x-berth-accept. To accept this too, list it once more`;
    return { ...found, remedy: found.remedy ? `${found.remedy}. ${note}` : note };
  });
  return { findings: [...explained, ...faults], standing };
}

export function acceptedSubjects(
  acceptances: readonly string[],
  code: (typeof rehearsalCodes)[number],
): readonly string[] {
  return acceptances.flatMap((each) => (each.startsWith(`${code}:`) ? each.slice(code.length + 1) : []));
}

interface NextRelease {
  /** The findings of its review that are accepted. */
  readonly accepted: readonly string[];
  /** The entries of its Compose files. Undefined without files. */
  readonly committed: readonly string[] | undefined;
  /** Its review has seen only some of the services. */
  readonly isPartial: boolean;
  readonly returnsTo: Recorded | undefined;
}

/** A lasting acceptance ends with the first review of all files that no longer finds its subject. */
export function rememberedAcceptances(
  releases: readonly Recorded[],
  { accepted, committed, isPartial, returnsTo }: NextRelease,
): RememberedAcceptances {
  const earlier = committed === undefined || isPartial ? (releases.at(-1)?.lasting ?? []) : [];
  const lasting = [...new Set([...earlier, ...accepted.filter(isLasting)])];
  const used = [...((returnsTo ?? replacedRelease(releases))?.spent ?? [])];
  // No review finds the subject of a rehearsal's entry, so the first release with that entry uses it up.
  if (committed !== undefined)
    used.push(...accepted.filter((each) => !isLasting(each)), ...committed.filter(isOfRehearsal));
  const spent = committed === undefined ? used : without(committed, without(committed, used));
  return { lasting: lasting.length > 0 ? lasting : undefined, spent: spent.length > 0 ? spent : undefined };
}
