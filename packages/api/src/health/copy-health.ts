// What the proofs of backups and the rehearsals of image updates have found.

import type { ImageUpdate, ImageWatchSpec } from '../berth/v1/image-watch.ts';
import { hasVerdict, lastProof, type StackCopy } from '../berth/v1/stack-copy.ts';
import * as resources from '../resources.ts';
import { given } from '../schema/field-builder.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { checkDnsSubdomain } from '../text/name-format.ts';
import { shellWord } from '../text/shell-word.ts';
import { lastBackupOf } from '../volume/backup-annotations.ts';
import { type HealthProblem, healthProblem, type ListObjects, type ProblemSubject } from './health-problem.ts';
import type { ProblemCode } from './problem-code.ts';

/** When a stack was last started from a backup. */
export interface ProofHealth {
  readonly namespace: string;
  readonly stack: string;
  /** Both are absent if that has never succeeded. */
  readonly provenAt?: string;
  readonly backup?: string;
}

/** A single failed check is usually a fault of the network. */
const checkFailuresMin = 2;

function proofsByStack(list: ListObjects): ReadonlyMap<string, readonly StackCopy[]> {
  const proofs = list(resources.stackCopies).filter((each) => each.spec.purpose === 'Proof' && hasVerdict(each));
  return Map.groupBy(proofs, ({ metadata, spec }) => `${metadata.namespace}/${spec.stack}`);
}

/** For each stack that has a backup. */
export function stackProofs(list: ListObjects): readonly ProofHealth[] {
  const proofs = proofsByStack(list);
  const saved = list(resources.persistentVolumeClaims).flatMap((claim) => {
    const stack = claim.metadata.labels?.[stackLabel];
    return stack === undefined || lastBackupOf(claim) === undefined ? [] : `${claim.metadata.namespace}/${stack}`;
  });
  return [...new Set([...saved, ...proofs.keys()])].sort().map((key) => {
    const [namespace = '', stack = ''] = key.split('/');
    const last = lastProof(proofs.get(key) ?? []);
    return { namespace, stack, ...given({ provenAt: last?.status?.finishedAt, backup: last?.spec.data?.backup }) };
  });
}

/** The last verdict counts, unless it is about an older backup than one that has passed, or says nothing about that one. */
export function proofProblems(list: ListObjects): readonly HealthProblem[] {
  return [...proofsByStack(list).values()].flatMap((proofs) => {
    const proven = lastProof(proofs);
    const provenTime = proven?.status?.backup?.time ?? '';
    const last = proofs
      .filter(({ spec, status }) => status?.phase !== 'Inconclusive' || spec.data?.backup !== proven?.spec.data?.backup)
      // The proof of a log begins at an earlier backup, and belongs to the proof before it.
      .filter(({ spec, status }) => spec.data?.at !== undefined || (status?.backup?.time ?? provenTime) >= provenTime)
      .toSorted((one, other) => (one.status?.finishedAt ?? '').localeCompare(other.status?.finishedAt ?? ''))
      .at(-1);
    if (last === undefined || last.status?.phase === 'Passed') return [];
    const { metadata, spec, status } = last;
    const isOfLog = spec.data?.at !== undefined;
    const { backup = '', target = 'default' } = ((isOfLog && proven) || last).spec.data ?? {};
    const subject = { kind: 'Stack', namespace: metadata.namespace ?? '', name: spec.stack };
    const result = status?.phase === 'Failed' ? 'has failed its proof' : 'could not be proven';
    const message = `the ${isOfLog ? 'archived log before the ' : ''}backup ${backup} ${result}: ${status?.message}`;
    const problem = healthProblem('BackupNotProven', subject, message, status?.finishedAt);
    const selection = `${shellWord(backup)}${target === 'default' ? '' : ` --target ${shellWord(target)}`}`;
    const isName = [backup.replace(/@\w+$/, ''), target].every((each) => checkDnsSubdomain(each) === undefined);
    return { ...problem, action: problem.action.replace('BACKUP', isName ? selection : 'BACKUP') };
  });
}

export function imageUpdateProblems(list: ListObjects): readonly HealthProblem[] {
  return list(resources.imageWatches).flatMap(({ metadata: { name, namespace = '' }, spec, status = {} }) => {
    if (spec.suspend === true) return [];
    const subject = { kind: 'Stack', namespace, name };
    const { checkedAt, error, failures = 0, updates = [] } = status;
    const check = `its images cannot be checked for updates: ${error}`;
    return [
      ...(failures >= checkFailuresMin ? [healthProblem('ImageCheckFailed', subject, check, checkedAt)] : []),
      ...updates.flatMap((update) => updateProblem(subject, update, spec)),
    ];
  });
}

/** The digest is its source, so each new image causes one notification. */
function updateProblem(
  subject: ProblemSubject,
  { digest, image, message, since, state }: ImageUpdate,
  { window }: ImageWatchSpec,
): readonly HealthProblem[] {
  const title = `the new image of ${image} (${digest.slice(0, 19)})`;
  const problem = (code: ProblemCode, text: string) => [
    { ...healthProblem(code, subject, `${title} ${text}`, since), source: digest },
  ];
  const plan = window ? `, and is deployed from ${window.start} to ${window.end} ${window.timeZone ?? 'UTC'}` : '';
  if (state === 'Passed') return problem('ImageUpdateReady', `has passed its rehearsal${plan}`);
  if (state === 'Failed') return problem('ImageUpdateFailed', `is rejected: ${message}`);
  return state === 'Inconclusive' ? problem('ImageUpdateFailed', `could not be rehearsed: ${message}`) : [];
}
