import { basename } from 'node:path';
import { tablesOf, withoutLinkTargets } from '../markdown.ts';
import { readSource, sourceFiles } from '../source-tree.ts';
import type { TableSource } from './page-rows.ts';

const page = 'docs/decisions/README.md';

/** A field that the record lacks is empty. */
interface DecisionRecord {
  readonly file: string;
  readonly number: string;
  readonly title: string;
  readonly subject: string;
  readonly status: string;
}

export function isDecision(path: string): boolean {
  return /^docs\/decisions\/\d{4}-[a-z0-9-]+\.md$/.test(path);
}

export const decisionRecords: readonly DecisionRecord[] = sourceFiles().filter(isDecision).sort().map(readRecord);

/** The headings of the index are the subjects that a record may name. */
export const decisionTables: readonly TableSource[] = tablesOf(readSource(page)).map(({ heading }) => ({
  page,
  heading,
  rows: () =>
    decisionRecords
      .filter(({ subject }) => subject === heading)
      .map(({ file, number, status, title }) => [
        number,
        `[${title}](${file})`,
        withoutLinkTargets(status).toLowerCase(),
      ]),
}));

function readRecord(path: string): DecisionRecord {
  const text = readSource(path);
  const field = (pattern: RegExp): string => pattern.exec(text)?.[1] ?? '';
  const file = basename(path);
  return {
    file,
    number: file.slice(0, 4),
    title: field(/^# \d+\. (.+)/),
    subject: field(/^\*\*Subject:\*\* (.+)\.$/m),
    status: field(/^\*\*Status:\*\* (.+)\.$/m),
  };
}
