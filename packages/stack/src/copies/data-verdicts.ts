// What the comparison of a copy's data means for a release. It passes only what was compared and has lost nothing.
import { shellWord } from '@berth/api';
import type { DataGap, DataLoss, DataPlace, DataReport, TableLock } from '@berth/api/databases';
import type { ReportLine } from '@berth/api/stack';
import { acceptingNames, counted, gapTexts, listed, nounsOf, titleOf, type VolumeNames } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

export interface DataEvidence {
  readonly report: DataReport;
  /** Each of these volumes must have been compared. */
  readonly names: VolumeNames;
  readonly accepted: Readonly<Record<'losses' | 'locks', readonly string[]>>;
  /** The entries of `x-berth-accept` that an earlier release has used. */
  readonly spent?: readonly string[];
  /** For an image update, which has neither a deploy's flags nor a file: the command that sets up its watch. */
  readonly watchCommand?: string | undefined;
}

/** A longer lock stops the release. */
const lockMsMax = 10_000;
/** A shorter lock gets no line of its own. */
const shownLockMs = 1_000;

const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'data', result, text });

function acceptanceOf(place: DataPlace, names: VolumeNames, accepted: readonly string[]): string | undefined {
  return acceptingNames(place, names).find((name) => accepted.includes(name));
}

/** The narrowest name. That of a table needs its database only if the stack has several. */
function suggestedName(place: DataPlace, { names, report }: DataEvidence): string {
  const [narrowest = '', plain = ''] = acceptingNames(place, names);
  const isAlone = report.databases.filter(({ tables }) => tables > 0).length <= 1;
  return place.table !== undefined && place.database && isAlone ? plain : narrowest;
}

/** The losses that stop the release unless the serving release causes them too. */
export function openLosses({ accepted, names, report }: DataEvidence): readonly DataLoss[] {
  return report.losses.filter((each) => each.count > 0 && acceptanceOf(each, names, accepted.losses) === undefined);
}

function lossText(loss: DataLoss, names: VolumeNames): string {
  const { change, column, count, examples = [], kind, successor, total } = loss;
  const [{ row, table }, number] = [nounsOf(loss), count.toLocaleString('en')];
  const title = titleOf(loss, names);
  if (successor !== undefined)
    return `${title}: the new database ${successor} has the same tables, but lacks ${counted(count, column ? 'value' : row)}`;
  if (change === 'reset') return `${title}: its sequence is set back, so new rows will get values that exist`;
  if (column !== undefined)
    return `${title}: ${change === 'removed' ? `the column is dropped with ${counted(count, 'value')}` : `${counted(count, 'value')} overwritten`}`;
  if (kind === undefined)
    return `${title}: ${counted(count, 'file')} ${change === 'deleted' ? change : 'replaced'}, such as ${listed(examples)}`;
  const result = {
    deleted: `${number} deleted`,
    changed: `${number} deleted or changed`,
    overwritten: `${number} overwritten`,
    removed: kind === 'redis' ? `${number} deleted` : `and the ${table} is gone`,
  }[change];
  return `${title}: ${counted(total, row)} before, ${result}`;
}

function lossLines(evidence: DataEvidence): readonly ReportLine[] {
  const { accepted, names, report } = evidence;
  const excused = report.losses.filter((each) => each.excused > 0);
  const titles = (all: readonly DataLoss[]): string => listed([...new Set(all.map((each) => titleOf(each, names)))]);
  const { deleted, others } = Object.groupBy(excused, ({ change }) => (change === 'deleted' ? change : 'others'));
  return [
    ...openLosses(evidence).map((loss) => line('failed', lossText(loss, names))),
    ...report.losses.flatMap((loss) => {
      const name = loss.count > 0 ? acceptanceOf(loss, names, accepted.losses) : undefined;
      return name === undefined ? [] : line('warning', `${lossText(loss, names)}; accepted as ${name}`);
    }),
    ...(deleted ? [line('note', `the serving release deletes the same data in ${titles(deleted)}`)] : []),
    ...(others
      ? [line('unchecked', `the new values of ${titles(others)}, which the serving release changes too`)]
      : []),
  ];
}

function volumeLines(evidence: DataEvidence): readonly ReportLine[] {
  const { names, report } = evidence;
  return [...names].map(([claim, name]) => {
    const isOwn = (each: DataPlace): boolean => each.claim === claim;
    const volume = report.volumes.find(isOwn);
    if (volume === undefined) return line('unchecked', `${name} was not compared`);
    const tables = [...Map.groupBy(report.databases.filter(isOwn), ({ service }) => service ?? 'SQLite')].map(
      ([place, own]) => {
        const count = own.reduce((sum, each) => sum + each.tables, 0);
        return `${counted(count, nounsOf(own[0] ?? {}).table)} of ${place}`;
      },
    );
    const contents = [...tables, ...(volume.files > 0 || tables.length === 0 ? [counted(volume.files, 'file')] : [])];
    if (report.gaps.some(isOwn)) return line('unchecked', `a part of ${name} was not compared`);
    if (report.losses.some((each) => isOwn(each) && each.count > 0))
      return line('note', `${name} has ${listed(contents)}`);
    return line('passed', `${name} has lost nothing: ${listed(contents)}`);
  });
}

/** A lock against reads also blocks writes, so it stands for a lock against writes that is not longer. */
function lockLines(evidence: DataEvidence): readonly (ReportLine & { readonly name?: string })[] {
  const { accepted, names, report } = evidence;
  const covers = (one: TableLock, other: TableLock): boolean =>
    one !== other &&
    one.blocks === 'reads' &&
    titleOf(one, names) === titleOf(other, names) &&
    one.ms + shownLockMs > other.ms &&
    (one.ms > lockMsMax || other.ms <= lockMsMax);
  const shown = report.locks
    .filter((lock) => lock.ms >= shownLockMs && !report.locks.some((each) => covers(each, lock)))
    .toSorted((one, other) => other.ms - one.ms);
  const lock = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'locks', result, text });
  const isMeasured = report.gaps.length === 0 && report.databases.some((each) => nounsOf(each).table === 'table');
  if (shown.length === 0) return isMeasured ? [lock('passed', `no table was locked for ${shownLockMs / 1_000} s`)] : [];
  return shown.map((each) => {
    const use = each.blocks === 'reads' ? 'read or written' : 'written';
    const text = `${titleOf(each, names)} could not be ${use} for ${(each.ms / 1_000).toFixed(1)} s`;
    if (each.ms <= lockMsMax) return lock('note', text);
    const name = acceptanceOf(each, names, accepted.locks);
    if (name !== undefined) return lock('warning', `${text}; accepted as ${name}`);
    return { ...lock('failed', text), name: suggestedName(each, evidence) };
  });
}

/** How to accept these losses and the locks with these names. */
export function remedyText(losses: readonly DataPlace[], locks: readonly string[], evidence: DataEvidence): string {
  const names = [...new Set(losses.map((each) => suggestedName(each, evidence)))];
  const lockEntries = [...new Set(locks)].map((name) => `long-lock:${name}`);
  const flags = [
    ...names.map((name) => `--accept-loss ${shellWord(name)}`),
    ...lockEntries.map((each) => `--accept ${shellWord(each)}`),
  ];
  const entries = [...names.map((name) => `data-loss:${name}`), ...lockEntries];
  if (evidence.watchCommand !== undefined)
    return locks.length > 0
      ? 'pin its digest in the Compose file, and deploy that'
      : `repeat "${evidence.watchCommand}" with your settings and ${flags.join(' ')}, and check again`;
  const spent = entries.filter((each) => evidence.spent?.includes(each));
  if (spent.length > 0)
    return `pass ${flags.join(' ')}. An earlier release has used the entry ${listed(spent)} of x-berth-accept. List it once more, or keep the flag if each release needs it`;
  return `pass ${flags.join(' ')}, or add \`x-berth-accept: ${JSON.stringify(entries)}\` to the Compose file`;
}

function gapVerdict(gaps: readonly DataGap[], evidence: DataEvidence): Verdict {
  const remedy = gaps.some(({ cause }) => cause === 'timeout')
    ? 'To wait longer, pass --timeout'
    : `To go on without that comparison, ${remedyText(gaps, [], evidence)}`;
  return inconclusive(`${listed(gapTexts(gaps, evidence.names), '; ')}. ${remedy}`);
}

export function judgeData(evidence: DataEvidence): Verdict & { readonly lines: readonly ReportLine[] } {
  const { accepted, names, report } = evidence;
  const locks = lockLines(evidence);
  const found = [...report.losses.filter(({ count }) => count > 0), ...report.gaps];
  const unused = accepted.losses.filter((name) => !found.some((each) => acceptingNames(each, names).includes(name)));
  const renames = report.renames.map((each) => `${titleOf(each, names)} to ${each.to}`);
  const lines = [
    ...volumeLines(evidence),
    ...lossLines(evidence),
    ...gapTexts(report.gaps, names).map((text) => line('unchecked', text)),
    ...locks.map(({ name: _name, ...each }) => each),
    ...(renames.length > 0 ? [line('note', `renamed without a loss: ${listed(renames)}`)] : []),
    ...unused.map((name) => line('note', `the acceptance of ${name} matches no loss`)),
  ];
  const faults = lines.filter(({ result }) => result === 'failed').map(({ text }) => text);
  if (faults.length > 0) {
    const remedy = remedyText(
      openLosses(evidence),
      locks.flatMap(({ name }) => name ?? []),
      evidence,
    );
    return { phase: 'Failed', message: `${listed(faults, '; ')}. If that is intended, ${remedy}`, lines };
  }
  const gaps = report.gaps.filter((each) => acceptanceOf(each, names, accepted.losses) === undefined);
  if (gaps.length > 0) return { ...gapVerdict(gaps, evidence), lines };
  const missing = [...names].filter(([claim]) => !report.volumes.some((each) => each.claim === claim));
  if (missing.length > 0)
    return { ...inconclusive(`no node has compared ${listed(missing.map(([, name]) => name))}`), lines };
  return { phase: 'Passed', lines };
}
