import { problemCodes } from '@berth/api/health';
import { code, type TableSource } from './page-rows.ts';

const headings: Readonly<Record<string, string>> = { Critical: 'Critical problems', Warning: 'Warnings' };

export const healthTables: readonly TableSource[] = [
  ...Map.groupBy(Object.entries(problemCodes), ([, { severity }]) => severity),
].map(([severity, problems]) => ({
  page: 'docs/reference/health.md',
  heading: headings[severity] ?? severity,
  rows: () =>
    problems.map(([name, { action, meaning }]) => [
      code(name),
      meaning,
      action
        .replaceAll('{name}', 'NAME')
        .replaceAll('{namespace}', 'NAMESPACE')
        .replaceAll('{object}', 'KIND/NAME')
        .replaceAll('"', '`'),
    ]),
}));
