// `berth stack rollback --data --at`.
import { holdsData, isWithin, namedVolumes, type PersistentVolumeClaim, resolveVolume } from '@berth/api';
import { choiceText, type PartChoice, type StackPart } from '@berth/api/archive';
import { hostDirectoriesOf, isPinClaim, isRestoreFinished, type Restore, restoreSourceOf } from '@berth/api/backup';
import {
  claimsOf,
  type DataReturn,
  finding,
  momentsOf,
  notPrepared,
  partsAt,
  partTitle,
  type Release,
  type ReleaseRequest,
  releaseAt,
  stackCommandLine,
} from '@berth/stack';
import { localTime } from '../client/point-in-time.ts';
import type { ReviewDialogue } from './review-dialogue.ts';
import type { StackContext } from './stack-context.ts';
import { type RollbackOptions, reviewRollback } from './stack-rollback.ts';

export interface TypedMoment {
  readonly text: string;
  readonly wallMs: number;
}

export interface MomentOptions extends RollbackOptions {
  /** Absent if the command only finishes an interrupted one. */
  readonly at?: TypedMoment | undefined;
  readonly atMs: number;
  readonly volume?: readonly string[] | undefined;
  readonly releases: readonly Release[];
  /** The Restore of a rollback whose release has stopped with an error. */
  readonly interrupted: Restore | undefined;
}

/** Undefined unless it belongs to a rollback with `--at`. */
export function momentOfRestore({ spec }: Restore): number | undefined {
  const local = restoreSourceOf(spec.claims[0]?.source)?.local;
  return local?.kind === 'snapshot' ? local.atMs : undefined;
}

const pathsOf = (claim: PersistentVolumeClaim, names: readonly string[]): readonly string[] =>
  names.filter((name) => name.startsWith('/') && hostDirectoriesOf(claim).some((path) => isWithin(name, path)));

/** The parts that `--volume` names. */
function chosenParts(
  { stack }: StackContext,
  claims: readonly PersistentVolumeClaim[],
  wanted: readonly string[],
): (parts: readonly StackPart[]) => readonly string[] {
  return (parts) => {
    const names = parts.map(({ name }) => name);
    const all = namedVolumes(claims, (claim) => pathsOf(claim, names))
      .filter(holdsData)
      .filter(({ storedName }) => names.includes(storedName));
    return wanted.map((name) => {
      const match = resolveVolume(name, all);
      if (match.kind === 'found') return match.volume.storedName;
      throw notPrepared([`--volume: the stack ${stack} has ${match.problem}`]);
    });
  };
}

/** A directory is listed by the claims of all services that use it, so that they all stop. */
function restoredClaims(claims: readonly PersistentVolumeClaim[], names: readonly string[], id: string): DataReturn {
  const own = claims.flatMap((claim) => {
    const { name = '', uid = '' } = claim.metadata;
    const directories = pathsOf(claim, names);
    const isPin = isPinClaim(claim);
    const snapshot = `${name.slice(0, 200)}-at-${id}`;
    return (isPin ? directories.length > 0 : names.includes(name)) ? { name, uid, directories, snapshot, isPin } : [];
  });
  return {
    claims: own.map(({ isPin: _isPin, ...claim }) => claim),
    pins: own.flatMap(({ isPin, name }) => (isPin ? name : [])),
  };
}

export async function planMomentRollback(
  context: StackContext,
  options: MomentOptions,
  dialogue: ReviewDialogue,
): Promise<Omit<ReleaseRequest, 'wait'> | number> {
  const { stack, terminal, world } = context;
  const { atMs, interrupted, releases, volume } = options;
  const claims = await claimsOf(context);
  const done = interrupted && momentOfRestore(interrupted) === atMs ? interrupted : undefined;
  if (interrupted !== undefined && done === undefined && !isRestoreFinished(interrupted))
    throw notPrepared([
      `an earlier rollback has not finished. Run "${stackCommandLine('rollback', context)} --data" to finish it, and then repeat this command`,
    ]);
  const only = volume && chosenParts(context, claims, volume);
  const choices = done ? new Map<string, PartChoice>() : await partsAt(context, { atMs, format: localTime, only });
  const number = options.number ?? releaseAt(releases, atMs)?.number;
  if (number === undefined)
    throw notPrepared([
      `the history no longer has the release that served at ${localTime(atMs)}. Name one that fits the data, as in "${stackCommandLine('rollback', context)} RELEASE --data --at TIME"`,
    ]);
  const { reviewed, summary } = await reviewRollback(context, { ...options, number, withData: true });
  for (const [name, choice] of choices) terminal.line(`${partTitle(name)} ${choiceText(choice, atMs, localTime)}`);
  if (volume !== undefined) terminal.line('The volumes that are not chosen keep their present data.');
  const moments = momentsOf(choices);
  const names = Object.keys(moments);
  const effect = done
    ? `An interrupted command has returned the data of ${stack} to ${localTime(atMs)}, which stays as it is now`
    : `The data of ${stack} returns to ${localTime(atMs)}, and the services that mount it restart. All later writes are set aside: ${names.map(partTitle).join(', ')}`;
  // A time such as `10m` means another moment when the user repeats the command with --accept.
  const subject = options.at?.text ?? new Date(atMs).toISOString();
  const findings = [...reviewed.findings, finding('earlier-data', subject, effect)];
  const isConfirmed = await dialogue.confirm({ ...reviewed, findings }, summary);
  if (!isConfirmed || !reviewed.checked) return Number(!options.dryRun);
  const data = {
    ...restoredClaims(claims, names, world.random.uuid().slice(0, 8)),
    at: { timeMs: atMs, moments },
    restore: done?.metadata.name,
  };
  return { ...reviewed.checked, data, details: dialogue.details };
}
