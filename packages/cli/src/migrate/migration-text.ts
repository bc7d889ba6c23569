import { formatYaml } from '@berth/api/basics';
import type { MigrationReport, Note, Verdict } from '@berth/fork';
import { continuedText, type Style } from '../terminal/plain-text.ts';
import type { Terminal } from '../terminal/terminal.ts';

type Counts = Readonly<Record<Verdict | 'routes' | 'remainingForAll' | 'ignored' | 'notChecked', number>>;

const styles: Readonly<Record<Verdict, Style>> = { same: 'green', differs: 'yellow', refused: 'red' };

export function countsOf({ common, ignored, notChecked, routes }: MigrationReport): Counts {
  const count = (wanted: Verdict): number => routes.filter(({ verdict }) => verdict === wanted).length;
  return {
    routes: routes.length,
    same: count('same'),
    differs: count('differs'),
    refused: count('refused'),
    remainingForAll: common.filter(({ isRemoved }) => !isRemoved).length,
    ignored: ignored.length,
    notChecked: notChecked.length,
  };
}

export function printReport(report: MigrationReport, terminal: Terminal): void {
  const { assumptions, common, routes, setup } = report;
  const section = (title: string, lines: readonly string[]): void => {
    if (lines.length === 0) return;
    for (const line of [terminal.style('bold', title), ...lines, '']) terminal.line(line);
  };
  const noteLines = (notes: readonly Note[]) =>
    notes.map(({ message, place }) => `  ${continuedText(`${place}: ${message}`)}`);
  section(
    'Assumptions',
    assumptions.map((each) => `  - ${continuedText(each)}`),
  );
  for (const [controller, own] of Map.groupBy(common, (each) => each.controller))
    section(
      `Differences for all routes of ${controller}`,
      own.flatMap(({ isRemoved, message, remedy }) => [
        `  ${terminal.style(isRemoved ? 'green' : 'yellow', isRemoved ? 'in setup' : 'remains ')}  ${continuedText(message)}`,
        `            ${continuedText(remedy)}`,
      ]),
    );
  section(
    'Setup: apply this once, before the routes',
    setup.map((object) => `---\n${formatYaml(object).trimEnd()}`),
  );
  section(
    'Routes',
    routes.flatMap(({ differences, kind, name, notes = [], place, verdict }) => [
      `  ${terminal.style(styles[verdict], verdict.padEnd(8))}  ${continuedText(`${kind} ${name}  (${place})`)}`,
      ...[...differences, ...notes.map((each) => `note: ${each}`)].map(
        (each) => `            - ${continuedText(each)}`,
      ),
    ]),
  );
  section('Not needed in Berth', noteLines(report.unneeded));
  section('Ignored by Berth', noteLines(report.ignored));
  section('Not checked', noteLines(report.notChecked));
  terminal.line(summaryOf(countsOf(report)));
}

function summaryOf({ differs, ignored, notChecked, refused, remainingForAll, routes, same }: Counts): string {
  const others = [
    remainingForAll > 0 && `${remainingForAll} remaining for all routes of a controller`,
    ignored > 0 && `${ignored} ignored`,
    notChecked > 0 && `${notChecked} not checked`,
  ].filter(Boolean);
  const verdicts = `${routes} ${routes === 1 ? 'route' : 'routes'}: ${same} same, ${differs} ${differs === 1 ? 'differs' : 'differ'}, ${refused} refused`;
  return others.length === 0 ? `${verdicts}.` : `${verdicts}. Other findings: ${others.join(', ')}.`;
}
