// Whether the restored data is what production had at the backup. It passes only what was compared and is intact.
import { formatBytes, isWithin, shellWord } from '@berth/api';
import {
  type DataGap,
  type DataPlace,
  type DataReport,
  databaseKinds,
  type SavedContent,
  type SavedServer,
} from '@berth/api/databases';
import type { ReportLine } from '@berth/api/stack';
import { acceptingNames, counted, gapTexts, listed, nounsOf, titleOf, type VolumeNames } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

export interface ProofEvidence {
  /** By the name of a claim of the copy. */
  readonly saved: ReadonlyMap<string, SavedContent>;
  readonly report: DataReport;
  /** The volumes that have data of the backup. Others start empty, and are not judged. */
  readonly names: VolumeNames;
  readonly accepted: readonly string[];
}

export type Judgement = Verdict & { readonly lines: readonly ReportLine[] };

/** Keeps a backup from being proven unless it is accepted. It fails the backup unless it has a `doubt`. */
interface Finding {
  readonly place: DataPlace;
  readonly text: string;
  /** It says nothing about the data. `late` ends with more time, and `unrecorded` with another backup. */
  readonly doubt?: 'late' | 'unrecorded' | 'unread';
}

const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'data', result, text });
const isPrimary = (kind: string | undefined): boolean =>
  databaseKinds.some(({ name, role }) => name === kind && role === 'primary');
const serverPlace = (claim: string, { kind, service }: SavedServer): DataPlace => ({ claim, kind, service });

/** Whether `inner` is `outer`, or a part of it. */
function isIn(outer: DataPlace, inner: DataPlace): boolean {
  const fields = ['claim', 'kind', 'service', 'database', 'table'] as const;
  return fields.every((field) => outer[field] === undefined || outer[field] === inner[field]);
}

/** Undefined if the backup has recorded all volumes. */
export function missingRecord({ names, saved }: Pick<ProofEvidence, 'names' | 'saved'>): Verdict | undefined {
  const lacking = [...names].filter(([claim]) => !saved.has(claim)).map(([, name]) => name);
  if (lacking.length === 0) return undefined;
  return inconclusive(
    `the backup has no record of what ${listed(lacking)} contained, which only Berth 0.7.0 and later make. Upgrade all machines, create a new backup, and prove that one`,
  );
}

function judge(
  findings: readonly Finding[],
  { accepted, names }: ProofEvidence,
  others: readonly ReportLine[],
): Judgement {
  const acceptanceOf = ({ place }: Finding) => acceptingNames(place, names).find((name) => accepted.includes(name));
  const lineOf = (each: Finding): ReportLine => {
    const name = acceptanceOf(each);
    if (name !== undefined) return line('warning', `${each.text}; accepted as ${name}`);
    return line(each.doubt === undefined ? 'failed' : 'unchecked', each.text);
  };
  const open = findings.filter((each) => acceptanceOf(each) === undefined);
  const faults = open.filter(({ doubt }) => doubt === undefined);
  const lines = [...others, ...findings.map(lineOf)];
  if (open.length === 0) return { phase: 'Passed', lines };
  const named = faults.length > 0 ? faults : open;
  const texts = listed(
    named.map(({ text }) => text),
    '; ',
  );
  const narrowest = new Set(named.map(({ place }) => shellWord(String(acceptingNames(place, names)[0]))));
  const flags = [...narrowest].map((name) => `--accept-loss ${name}`).join(' ');
  if (faults.length > 0) return { phase: 'Failed', message: `${texts}. To accept that, pass ${flags}`, lines };
  if (open.some(({ doubt }) => doubt === 'late'))
    return { ...inconclusive(`${texts}. To wait longer, pass --timeout`), lines };
  const again = open.some(({ doubt }) => doubt === 'unrecorded')
    ? 'Prove a new backup from a time when it answers. '
    : '';
  return { ...inconclusive(`${texts}. ${again}To go on without that check, pass ${flags}`), lines };
}

/** Judges a survey from before anything has run, because a server changes its files, and creates those that it lacks. */
export function judgeFiles(evidence: ProofEvidence): Judgement {
  const { names, report, saved } = evidence;
  const [findings, lines]: [Finding[], ReportLine[]] = [[], []];
  const isAllEmpty = [...names.keys()].every((claim) => saved.get(claim)?.bytes === 0);
  for (const [claim, name] of names) {
    const [content, volume] = [saved.get(claim), report.volumes.find((each) => each.claim === claim)];
    const place = { claim };
    if (content === undefined || volume === undefined) {
      findings.push({ place, text: `no node has compared ${name}`, doubt: 'unread' });
      continue;
    }
    const { bytes, files, servers } = content;
    const had = `${counted(files, 'file')} (${formatBytes(bytes)})`;
    if (volume.files < files)
      findings.push({
        place,
        text: `${name} had ${had}, but the restored copy has ${volume.files.toLocaleString('en')}`,
      });
    // The application may keep its data outside its volumes, and looks healthy without it.
    else if (isAllEmpty)
      findings.push({ place, text: `${name} is empty, and no other volume has data`, doubt: 'unread' });
    else
      lines.push(line('passed', files === 0 ? `${name} is empty, as it was in production` : `${name} has its ${had}`));
    for (const server of servers.filter(({ kind }) => isPrimary(kind)))
      if (!volume.directories.some(({ kind, path }) => kind === server.kind && isWithin(`/${path}`, `/${server.path}`)))
        findings.push({
          place: serverPlace(claim, server),
          text: `${name} lacks the data directory of the database in ${server.service}`,
        });
  }
  return judge(findings, evidence, lines);
}

function gapFinding(gap: DataGap, names: VolumeNames): Finding {
  if (gap.isDamage) return { place: gap, text: `${titleOf(gap, names)} is damaged: ${gap.problem}` };
  return { place: gap, text: String(gapTexts([gap], names)[0]), doubt: gap.cause === 'timeout' ? 'late' : 'unread' };
}

/** What the copy lacks of a recorded server. A part that could not be read has a finding of its own. */
function savedFindings(place: DataPlace, server: SavedServer, { names, report }: ProofEvidence): readonly Finding[] {
  const unknown = (own: DataPlace, problem: string): Finding => ({
    place: own,
    text: `the backup could not record the tables of ${titleOf(own, names)}: ${problem}`,
    doubt: 'unrecorded',
  });
  const loss = (own: DataPlace, result: string): Finding | readonly [] =>
    report.gaps.some((gap) => isIn(gap, own)) ? [] : { place: own, text: `${titleOf(own, names)} ${result}` };
  if (server.problem !== undefined) return [unknown(place, server.problem)];
  return server.databases.flatMap(({ filled, name: database, others, problem }) => {
    const own = { ...place, database };
    if (problem !== undefined) return unknown(own, problem);
    if (!report.databases.some((each) => isIn(own, each))) return loss(own, 'is missing');
    const rows = new Map(report.tables.filter((each) => isIn(own, each)).map((each) => [each.table, each.rows]));
    const missing = [...filled, ...others].filter((table) => !rows.has(table));
    const emptied = filled.filter((table) => rows.get(table) === 0);
    return [
      ...missing.flatMap((table) => loss({ ...own, table }, 'is missing')),
      ...emptied.flatMap((table) => loss({ ...own, table }, `had ${nounsOf(own).row}s, but has none`)),
    ];
  });
}

/** Judges an inventory from before the application has run, because it would create the tables. `started` names services. */
export function judgeTables(evidence: ProofEvidence, started: readonly string[]): Judgement {
  const { names, report, saved } = evidence;
  const isJudged = ({ claim }: DataPlace): boolean => names.has(claim);
  const running = report.servers.flatMap(({ place }) => place ?? []).filter(isJudged);
  const recorded = [...saved]
    .flatMap(([claim, { servers }]) => servers.map((server) => ({ server, place: serverPlace(claim, server) })))
    .filter(({ place }) => isJudged(place));
  const ofRecorded = recorded.flatMap(({ place, server }): Finding | readonly Finding[] => {
    const title = `the database in ${server.service}`;
    if (running.some((each) => isIn(place, each))) return savedFindings(place, server, evidence);
    if (started.includes(server.service)) return { place, text: `${title} does not run on ${names.get(place.claim)}` };
    return { place, text: `${title} was not read, because that service does not run in a copy`, doubt: 'unread' };
  });
  const ofRunning = running.flatMap((place): Finding | readonly [] => {
    const title = `the database in ${place.service}`;
    const isEmpty = ![...report.tables, ...report.gaps].some((each) => isIn(place, each));
    if (isEmpty && isPrimary(place.kind)) return { place, text: `${title} has no ${nounsOf(place).table}s` };
    if (recorded.some((each) => isIn(place, each.place))) return [];
    return {
      place,
      text: `${title} did not run during the backup, so its tables were not recorded`,
      doubt: 'unrecorded',
    };
  });
  const findings = [...report.gaps.filter(isJudged).map((gap) => gapFinding(gap, names)), ...ofRecorded, ...ofRunning];
  return judge(findings, evidence, tableLines(report.tables.filter(isJudged), names, findings));
}

/** The tables of each database, the largest first. */
function tableLines(
  tables: DataReport['tables'],
  names: VolumeNames,
  findings: readonly Finding[],
): readonly ReportLine[] {
  const databaseOf = ({ rows: _rows, table: _table, ...place }: DataReport['tables'][number]): DataPlace => place;
  return [...Map.groupBy(tables, (each) => JSON.stringify(databaseOf(each))).values()].map((own) => {
    const database = databaseOf(own[0] as DataReport['tables'][number]);
    const { row, table } = nounsOf(database);
    const total = own.reduce((sum, { rows }) => sum + rows, 0);
    const each = own
      .toSorted((one, other) => other.rows - one.rows)
      .map(({ rows, table: name }) => `${name} ${rows.toLocaleString('en')}`);
    const hasFinding = findings.some(({ place }) => isIn(place, database) || isIn(database, place));
    const text = `${titleOf(database, names)} has ${counted(own.length, table)} and ${counted(total, row)}: ${listed(each)}`;
    return line(hasFinding ? 'note' : 'passed', text);
  });
}

/** What `berth stack open` shows. */
export function inventoryLines({ gaps, tables }: DataReport, names: VolumeNames): readonly ReportLine[] {
  return [...tableLines(tables, names, []), ...gapTexts(gaps, names).map((text) => line('unchecked', text))];
}
