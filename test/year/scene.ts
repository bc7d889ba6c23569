import type { Load } from '../load/load.ts';
import { hasFailed } from '../load/requests.ts';
import type { RemoteTarget } from '../support/backup/target-relay.ts';
import type { BareMachines } from '../system/support/bare-machines.ts';
import type { Facts } from './checks.ts';
import { type Operator, onTerminal, type Result } from './operator.ts';
import type { ProjectFiles } from './project-files.ts';
import type { Registry } from './registry.ts';
import { type Site, within } from './site.ts';
import type { Member, Team } from './team.ts';

export interface Installation {
  readonly machines: BareMachines;
  /** The address of the team's computers, and of the services that the machines use. */
  readonly ownAddress: string;
  readonly team: Team;
  readonly operator: Operator;
  readonly registry: Registry;
  readonly project: ProjectFiles;
  readonly site: Site;
  /** The hashes of the files that users have uploaded. */
  readonly uploads: string[];
  /** The backup target, an SFTP server that all machines reach. */
  readonly backups: RemoteTarget;
  /** False for 0.5.0, where the team can neither rehearse a release nor prove a backup. */
  readonly hasCopies: boolean;
  readonly signal: AbortSignal;
  /** A number that no earlier call has returned, for versions and names. */
  nextNumber(): number;
}

export interface Scene extends Installation {
  readonly load: Load;
  /** The bodies of the notifications that have arrived during this event. */
  notifications(): readonly string[];
}

export interface YearEvent {
  /** How often a small team meets it, compared with the others. A year has it at most this many times. */
  readonly weight: number;
  readonly isOncePerYear?: true;
  /**
   * The problem that names the cause, for which the operator waits. Without one, the site must keep answering until the
   * response, unless the team itself has taken it down.
   */
  readonly problem?: RegExp;
  /** How long it takes until Berth counts the state as a problem. */
  readonly problemDelayMs?: number;
  readonly takesSiteDown?: true;
  /** Every request that starts during the event must succeed. */
  readonly failsNoRequest?: true;
  /** Returns the message that the operator has seen, if the response needs one. */
  cause(scene: Scene): Promise<string> | Promise<void>;
  respond?(scene: Scene, message: string): Promise<unknown>;
}

/** How long the site may take to answer after a boot or a restore, for which no command waits. */
export const recoveryMsMax = 90_000;

export function expectedFacts({ project, uploads }: Installation): Facts {
  return { ...project.facts, uploads: uploads.toSorted() };
}

/** For a command whose success means that the site runs the project's files, with all uploads. */
export async function compareSite(scene: Installation, result: Result, limitMs?: number): Promise<string> {
  if (result.code === 0) scene.operator.compare(result, expectedFacts(scene), await scene.site.facts(limitMs));
  return result.output;
}

export const productionFiles = '-c compose.yaml -c compose.prod.yaml';

export function deployCommand(flags = ''): string {
  return `berth stack deploy orders ${flags}`.trim();
}

/** The flag of a team in a hurry, with which a bad release reaches production. */
export function withoutRehearsal({ hasCopies }: Installation): string {
  return hasCopies ? '--no-rehearse' : '';
}

export interface DeployOptions {
  /** By default, the members take turns. */
  readonly member?: Member;
  /** Services and flags. */
  readonly flags?: string;
  /** For a site that first needs its certificate. */
  readonly answersWithinMs?: number;
}

/** Deploys the main branch. A person does that on a terminal, so the deploy fails if it asks a needless question. */
export async function deploy(scene: Installation, options: DeployOptions = {}): Promise<string> {
  const { operator, team } = scene;
  const member = options.member ?? team.next();
  await member.pull();
  const command = deployCommand(options.flags);
  const result = await operator.run(member === team.pipeline ? command : onTerminal(command), member);
  return compareSite(scene, result, options.answersWithinMs);
}

/** Whether the users' latest requests have succeeded, with an order among them. Only new requests count. */
export async function siteAnswers({ load, signal }: Scene, limitMs: number): Promise<boolean> {
  const sinceMs = load.nowMs();
  const answers = await within(limitMs, signal, () => {
    const latest = load.requests.filter(({ startMs }) => startMs >= sinceMs).slice(-4);
    return (latest.length === 4 && !latest.some(hasFailed) && latest.some(({ kind }) => kind === 'order')) || undefined;
  });
  return answers === true;
}
