import { lossText } from '../text/write-loss.ts';

/** From the best to the worst. */
export const survivalOutcomes = ['Serves', 'Returns', 'NeedsFailover', 'Unknown', 'StaysDown', 'NeedsBackup'] as const;

export type SurvivalOutcome = (typeof survivalOutcomes)[number];

/** The worst that happens to a service of a stack if some machines are lost together. */
export interface LossOutcome {
  readonly nodes: readonly string[];
  readonly outcome: SurvivalOutcome;
  /** The service that decides. Absent if the stack keeps serving, or the cause is not in a service. */
  readonly service?: string;
  /** The volume or the host directory that decides. */
  readonly volume?: string;
  /** Why, for people. */
  readonly reason?: string;
  /** The writes that the failovers lose, as a time. Absent if no volume fails over. */
  readonly lossSeconds?: number;
  /** A standby copy is not being refreshed in time, so `lossSeconds` is no limit. */
  readonly isLossGrowing?: boolean;
  /** With `NeedsBackup`: when the last backup of `volume` began, in RFC 3339. Absent if it has none. */
  readonly backupTime?: string;
  /** With `NeedsBackup`: `volume` is protected, and its first standby copy is not complete yet. */
  readonly awaitsCopy?: boolean;
  /** The remaining servers have no quorum, so nothing is replaced and no failover can run. */
  readonly losesQuorum: boolean;
}

export interface StackSurvival {
  readonly stack: string;
  readonly namespace: string;
  /** Only the nodes whose loss can affect the stack. */
  readonly losses: readonly LossOutcome[];
  /** What the statement does not know or cover. */
  readonly notes: readonly string[];
}

export interface StackSurvivalList {
  readonly items: readonly StackSurvival[];
}

export function survivalPath(namespace: string): string {
  return `/berth/v1/survival/${namespace}`;
}

const headlines: Readonly<Record<SurvivalOutcome, string>> = {
  Serves: 'keeps serving',
  Returns: 'returns by itself',
  NeedsFailover: 'needs a failover',
  Unknown: 'may stay down',
  StaysDown: 'stays down',
  NeedsBackup: 'needs a backup',
};

/** Such as `needs a failover, and loses at most 5 minutes of writes`. */
export function outcomeText({ backupTime, isLossGrowing, lossSeconds, outcome }: LossOutcome): string {
  const headline = backupTime === undefined ? headlines[outcome] : 'needs a restore from its backup';
  if (lossSeconds === undefined) return headline;
  return `${headline}, and loses ${lossText({ spanMs: 1_000 * lossSeconds, isLimit: !isLossGrowing })}`;
}

/** Whether the user has to run `berth stack failover` after the loss. */
export function needsFailover({ lossSeconds, outcome }: LossOutcome): boolean {
  return outcome === 'NeedsFailover' || (outcome === 'Unknown' && lossSeconds !== undefined);
}

export function needsProtection({ losses }: StackSurvival): boolean {
  return losses.some(({ awaitsCopy, outcome }) => outcome === 'NeedsBackup' && !awaitsCopy);
}

/** Whether `berth stack protect` would help. Without a quorum no failover can run, so such a cluster needs servers first. */
export function mayBeProtected(survival: StackSurvival): boolean {
  return needsProtection(survival) && !survival.losses.some(({ losesQuorum }) => losesQuorum);
}
