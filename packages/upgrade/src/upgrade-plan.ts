import { compareVersionNumbers, type Feature, features, formatDuration, versionNumbers } from '@berth/api';
import { type Build, manualPage } from './build.ts';
import { isUnfinished, type Machine, type UpgradeStatus } from './upgrade-state.ts';

export interface PlanInput extends UpgradeStatus {
  /** The package's build. If absent, only the cluster is checked. */
  readonly target: Build | undefined;
  readonly problems: readonly { readonly isCritical: boolean; readonly text: string }[];
  /** The age of the newest completed backup of the whole cluster. */
  readonly backupAgeMs: number | undefined;
  readonly hasSnapshots: boolean;
  /** The features in use that the target lacks, each with the names of its objects. */
  readonly lostFeatures: readonly (readonly [Feature, readonly string[]])[];
}

export interface Finding {
  /** An `error` prevents the upgrade, and a `risk` does unless it is forced. */
  readonly level: 'error' | 'risk' | 'warning';
  readonly message: string;
}

export interface UpgradePlan {
  readonly findings: readonly Finding[];
  /** Machine keys. The machines of one wave are upgraded together. */
  readonly waves: readonly (readonly string[])[];
}

const backupAgeMsMax = 24 * 3_600_000;
const namedObjectsMax = 50;
const manualSteps = `upgrade it manually (${manualPage('operations/upgrade.md')})`;

export function planUpgrade(input: PlanInput): UpgradePlan {
  const { machines, slots, target } = input;
  const findings = [...skewFindings(input), ...featureFindings(input.lostFeatures), ...safetyFindings(input)];
  const outdated = machines.filter(({ version }) => target === undefined || version !== target.version);
  const chosen: Machine[] = [];
  for (const machine of outdated) {
    const obstacle = obstacleOf(machine, target);
    // A server of an earlier release could become the leader, which would then not continue the upgrade.
    if (obstacle === undefined) chosen.push(machine);
    else if (machine.role === 'server' && (machine.report === undefined || !machine.isReady))
      findings.push({ level: 'error', message: `${machine.key} ${obstacle}` });
    else findings.push({ level: 'warning', message: `${machine.key} is skipped: it ${obstacle}` });
  }
  const servers = chosen.filter(({ role }) => role === 'server');
  const leavesServers = outdated.filter(({ role }) => role === 'server').length > servers.length;
  if (leavesServers && chosen.length > servers.length)
    findings.push({ level: 'warning', message: 'all nodes are skipped until every server runs the new version' });
  const nodes = leavesServers ? [] : chosen.filter(({ role }) => role === 'node');
  const waves = servers
    .toSorted((a, b) => Number(a.isLeader === true) - Number(b.isLeader === true))
    .map((each) => [each]);
  const ordered = nodes.toSorted((a, b) => compareNames(a.zone, b.zone) || compareNames(a.name, b.name));
  for (const zone of Map.groupBy(ordered, ({ zone }) => zone).values())
    for (let at = 0; at < zone.length; at += slots) waves.push(zone.slice(at, at + slots));
  return { findings, waves: target === undefined ? [] : waves.map((wave) => wave.map(({ key }) => key)) };
}

export function isBlocked({ findings }: UpgradePlan, isForced: boolean): boolean {
  return findings.some(({ level }) => level === 'error' || (level === 'risk' && !isForced));
}

function compareNames(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}

function obstacleOf({ isReady, report, version }: Machine, target: Build | undefined): string | undefined {
  if (!isReady) return 'is not ready';
  if (report === undefined)
    return version === undefined
      ? `runs a release that cannot be upgraded by command: ${manualSteps}`
      : 'has not reported its build: repeat the command in a few seconds';
  if (report.cannotUpgrade !== undefined) return report.cannotUpgrade;
  if (target !== undefined && report.build.architecture !== target.architecture)
    return `needs a package for ${report.build.architecture}, and this one is for ${target.architecture}`;
  return undefined;
}

export function featureFindings(lost: PlanInput['lostFeatures']): readonly Finding[] {
  return lost.map(([feature, objects]) => {
    const { earlier, since, title } = features[feature];
    const more = objects.length > namedObjectsMax ? ` and ${objects.length - namedObjectsMax} more` : '';
    const names = objects.slice(0, namedObjectsMax).join(', ') + more;
    const message = `a release before ${since} lacks ${title}, and ${earlier}: first remove that feature from ${names} (see "Downgrade" in the manual)`;
    return { level: earlier === 'removes a protection' ? 'error' : 'risk', message };
  });
}

function skewFindings({ clusterVersion, machines, target }: PlanInput): readonly Finding[] {
  const versions = [...new Set(machines.flatMap(({ version }) => version ?? []))];
  if (target === undefined)
    return versions.length > 1 ? [{ level: 'warning', message: `the machines run ${versions.join(', ')}` }] : [];
  const findings: Finding[] = [];
  const error = (message: string) => findings.push({ level: 'error', message });
  if (target.clusterVersionMax < clusterVersion)
    error(
      `the cluster was created or finalized at cluster version ${clusterVersion}, and ${target.version} supports at most ${target.clusterVersionMax}: only a snapshot from before "berth upgrade finalize" can go back`,
    );
  if (target.clusterVersionMin > clusterVersion)
    error(
      `${target.version} needs cluster version ${target.clusterVersionMin}, and the cluster has ${clusterVersion}: run "berth upgrade finalize" first`,
    );
  const [major = 0, minor = 0] = versionNumbers(target.version);
  for (const version of versions) {
    const [ownMajor = 0, ownMinor = 0] = versionNumbers(version);
    const isNextMajor = major === ownMajor + 1 && minor === 0;
    if (!isNextMajor && (major !== ownMajor || Math.abs(minor - ownMinor) > 1))
      error(`${version} and ${target.version} are more than one minor version apart: apply each minor version in turn`);
    else if (compareVersionNumbers(target.version, version) < 0)
      findings.push({ level: 'warning', message: `${target.version} is older than ${version}` });
  }
  return findings;
}

function safetyFindings({ backupAgeMs, hasSnapshots, machines, problems, upgrade }: PlanInput): readonly Finding[] {
  const findings = problems.map(
    ({ isCritical, text }): Finding => ({ level: isCritical ? 'risk' : 'warning', message: text }),
  );
  const warn = (message: string) => findings.push({ level: 'warning', message });
  if (isUnfinished(upgrade))
    findings.push({
      level: 'error',
      message: `the upgrade to ${upgrade?.build.version} has not finished: wait for it, or run "berth upgrade cancel"`,
    });
  if (backupAgeMs === undefined) warn('the cluster has no completed backup, and a snapshot does not contain volumes');
  else if (backupAgeMs > backupAgeMsMax) warn(`the newest backup of the cluster is ${formatDuration(backupAgeMs)} old`);
  if (!hasSnapshots) warn('the store is etcd, so no snapshot is taken: save one with etcdctl');
  else if (machines.filter(({ role }) => role === 'server').length < 3)
    warn('with fewer than three servers, the API is unavailable while a server restarts');
  return findings;
}

/** The highest cluster version that all machines support, or the reasons why it is not known. */
export function finalVersion({ machines, upgrade }: UpgradeStatus): number | readonly string[] {
  if (isUnfinished(upgrade)) return [`the upgrade to ${upgrade?.build.version} has not finished`];
  const reasons = machines.flatMap(({ isReady, key, report }) => {
    if (!isReady) return [`${key} is not ready`];
    return report === undefined ? [`${key} runs an earlier release, or has not reported its build yet`] : [];
  });
  const versions = new Set(machines.map(({ report }) => report?.build.version));
  if (reasons.length === 0 && versions.size > 1) reasons.push(`the machines run ${[...versions].join(', ')}`);
  return reasons.length > 0 ? reasons : Math.min(...machines.map(({ report }) => report?.build.clusterVersionMax ?? 1));
}
