import { actionTest, type HealthProblem, nodeLossConsequences, subjectText } from '@berth/api/health';
import { type Alert, bySeverity, type Notification, printable } from './notification-formats.ts';
import type { Observation } from './problem-observation.ts';

/** Durations are counted in checks, so neither a clock correction nor a time without a leader counts as observed. */
export const checkIntervalMs = 15_000;
const minute = 60_000 / checkIntervalMs;
const hour = 60 * minute;
/** Further problems with one code in one namespace are only counted, until earlier ones end. */
const alikeMax = 20;
/** The same for all problems of applications. Those of the cluster itself are still admitted. */
const trackedMax = 300;
/** A message only counts further problems. */
const alertsMax = 30;
/** The oldest message is dropped beyond this number. */
const unsentMax = 10;

const consequencesWithinMs = 15 * 60_000;

type Entry = Alert & {
  /** The consecutive checks that have confirmed the absence of the problem. */
  readonly absent: number;
  /** How often the problem has ended without staying away for an hour. */
  readonly ends: number;
} & ({ readonly state: 'pending'; readonly seen: number } | { readonly state: 'announced'; readonly group: number });

export interface NotificationRecord {
  readonly entries: readonly Entry[];
  /** Oldest first. */
  readonly unsent: readonly Notification[];
}

/** What the next leader continues with. It confirms every end by its own checks. */
export function durablePart({ entries, unsent }: NotificationRecord): NotificationRecord {
  const losses = entries.filter(isNodeLoss);
  const kept = entries.flatMap((entry): Entry | readonly [] => {
    // The next leader could not tell when a consequence of a lost node began.
    if (entry.state === 'announced' || (entry.seen > minute && followsFrom(losses, entry))) return entry;
    return entry.ends > 0 ? { ...entry, seen: 0 } : [];
  });
  return { entries: kept.map((entry) => ({ ...entry, absent: 0 })), unsent };
}

/** Applies one check. `unsent` stays the same array unless there are new messages. */
export function nextRecord(record: NotificationRecord, observed: Observation, nowMs: number): NotificationRecord {
  const known = record.entries.flatMap((entry) => counted(entry, observed, nowMs));
  const { added, untracked } = newEntries(known, observed, nowMs);
  const entries = new Map([...known, ...added].map((entry) => [entry.key, entry]));
  const messages: Notification[] = [];
  const begun = dueBeginnings([...entries.values()], observed);
  const announced = known.filter((entry) => entry.state === 'announced');
  for (const [group, members] of Map.groupBy(announced, (entry) => entry.group)) {
    const ended = dueEnds(members);
    if (ended.length === 0) continue;
    const open = members.filter((entry) => !ended.includes(entry));
    messages.push({ kind: 'ended', group, atMs: nowMs, count: ended.length, ...listed(ended, open) });
    for (const each of ended)
      entries.set(each.key, { ...alertOf(each), state: 'pending', seen: 0, absent: 0, ends: each.ends + 1 });
  }
  if (begun.length > 0)
    messages.push({ kind: 'begun', group: nowMs, atMs: nowMs, count: begun.length + untracked, ...listed(begun, []) });
  for (const each of begun)
    entries.set(each.key, { ...alertOf(each), state: 'announced', group: nowMs, absent: 0, ends: each.ends });
  const unsent = messages.length === 0 ? record.unsent : [...record.unsent, ...messages].slice(-unsentMax);
  const all = [...entries.values()];
  return { entries: [...all.filter(isActive), ...all.filter((each) => !isActive(each)).slice(0, trackedMax)], unsent };
}

/** The other entries only remember that their problem has ended before. */
function isActive(entry: Entry): boolean {
  return entry.state === 'announced' || entry.seen > 0;
}

function counted(entry: Entry, { covers, problems }: Observation, nowMs: number): Entry | readonly [] {
  const isPresent = problems.has(entry.key);
  if (entry.state === 'announced')
    return { ...entry, absent: !isPresent && covers(entry.problem) ? entry.absent + 1 : 0 };
  if (isPresent) return { ...entry, absent: 0, seen: entry.seen + 1, ...(entry.seen === 0 && { startMs: nowMs }) };
  // A short gap keeps the count, because a crashing container runs between its back-offs.
  const absent = entry.absent + 1;
  if (absent <= minute) return { ...entry, absent };
  return entry.ends > 0 && absent <= hour ? { ...entry, absent, seen: 0 } : [];
}

function newEntries(
  known: readonly Entry[],
  { problems }: Observation,
  startMs: number,
): { readonly added: readonly Entry[]; readonly untracked: number } {
  const kindOf = ({ code, subject }: HealthProblem): string => `${code} ${subject.namespace}`;
  const keys = new Set(known.map(({ key }) => key));
  const active = known.filter(isActive);
  const alike = Map.groupBy(active, ({ problem }) => kindOf(problem));
  const fresh = [...problems].filter(([key]) => !keys.has(key));
  const added: Entry[] = [];
  for (const [key, problem] of fresh) {
    const others = alike.get(kindOf(problem)) ?? [];
    const isApplication = (problem.subject.namespace ?? 'kube-system') !== 'kube-system';
    if (others.length >= alikeMax || (isApplication && active.length + added.length >= trackedMax)) continue;
    const entry: Entry = { key, problem: printable(problem), startMs, state: 'pending', seen: 1, absent: 0, ends: 0 };
    alike.set(kindOf(problem), [...others, entry]);
    added.push(entry);
  }
  return { added, untracked: fresh.length - added.length };
}

/** The problems that have lasted or have become critical, with their present text. */
function dueBeginnings(entries: readonly Entry[], { isRestarting, nodesOf, problems }: Observation): readonly Entry[] {
  const lasting = isRestarting ? 5 * minute : minute;
  const losses = entries.filter(isNodeLoss);
  const announced = entries.filter(({ state }) => state === 'announced').map(({ problem }) => problem);
  const isExplained = explainedBy(
    [...announced, ...problems.values().filter(({ code }) => code === 'NodeNotReady')],
    nodesOf,
  );
  const waiting = entries
    .filter((entry) => entry.state === 'pending')
    .filter((entry) => problems.has(entry.key) && !(followsFrom(losses, entry) && isExplained(entry.problem)));
  const lasted = waiting.filter(({ seen }) => seen > lasting);
  // They wait up to a minute for the problems that began after them, unless a workload is down.
  const isDue =
    lasted.length === waiting.length ||
    lasted.some(({ problem, seen }) => seen > lasting + minute || problem.code === 'WorkloadUnavailable');
  const worse = entries.filter(
    ({ key, problem, state }) =>
      state === 'announced' && problem.severity === 'Warning' && problems.get(key)?.severity === 'Critical',
  );
  const due = new Map([...(isDue ? lasted : []), ...worse].map((entry) => [entry.key, entry]));
  return [...problems].flatMap(([key, problem]) => {
    const entry = due.get(key);
    return entry === undefined ? [] : { ...entry, problem: printable(problem) };
  });
}

/** The problems of one message end in one message, unless the others take more than five minutes longer. */
function dueEnds(members: readonly Entry[]): readonly Entry[] {
  const excess = ({ absent, ends }: Entry): number => absent - Math.min(hour, minute * 4 ** ends);
  const ended = members.filter((entry) => excess(entry) > 0);
  const losses = members.filter(isNodeLoss);
  const isOverdue = (entry: Entry): boolean => excess(entry) > 5 * minute && !followsFrom(losses, entry);
  return ended.length === members.length || ended.some(isOverdue) ? ended : [];
}

function isNodeLoss({ problem, state }: Entry): boolean {
  return state === 'announced' && problem.code === 'NodeNotReady';
}

function followsFrom(losses: readonly Entry[], { problem, startMs }: Entry): boolean {
  return nodeLossConsequences.has(problem.code) && losses.some((loss) => startMs - loss.startMs < consequencesWithinMs);
}

/** Whether a problem concerns a lost node, or a workload that is already known to lack its pods. */
function explainedBy(
  known: readonly HealthProblem[],
  nodesOf: Observation['nodesOf'],
): (problem: HealthProblem) => boolean {
  const subjects = (...codes: string[]) =>
    known.filter(({ code }) => codes.includes(code)).map(({ subject }) => subject);
  const nodes = new Set(subjects('NodeNotReady').map(({ name }) => name));
  const workloads = new Set(subjects('PodUnschedulable', 'WorkloadUnavailable').map(subjectText));
  return (problem) => workloads.has(subjectText(problem.subject)) || nodesOf(problem).some((name) => nodes.has(name));
}

function alertOf({ key, problem, startMs }: Alert): Alert {
  return { key, problem, startMs };
}

function listed(alerts: readonly Entry[], open: readonly Entry[]): Pick<Notification, 'alerts' | 'open'> {
  const first = (entries: readonly Entry[]): readonly Alert[] => {
    const needsAction = actionTest(entries.map(({ problem }) => problem));
    const parts = [true, false].map((wanted) => entries.filter(({ problem }) => needsAction(problem) === wanted));
    return parts.flatMap(inTurns).slice(0, alertsMax).map(alertOf);
  };
  return { alerts: first(alerts), open: first(open) };
}

/**
 * The order within the problems that need an action, and within the others. First come the most severe problem of each
 * namespace and the critical ones of the cluster. The rest follow by severity, and the namespaces take turns.
 */
function inTurns(entries: readonly Entry[]): readonly Entry[] {
  const byNamespace = Map.groupBy(entries.toSorted(bySeverity), ({ problem }) => problem.subject.namespace);
  return [...byNamespace]
    .flatMap(([namespace, own]) =>
      own.map((entry, at) => ({
        entry,
        turn: namespace === undefined && entry.problem.severity === 'Critical' ? 0 : at,
      })),
    )
    .toSorted((a, b) => Math.sign(a.turn) - Math.sign(b.turn) || bySeverity(a.entry, b.entry) || a.turn - b.turn)
    .map(({ entry }) => entry);
}
