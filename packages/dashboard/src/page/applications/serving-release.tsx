import type { ReportLine, StackCopy } from '@berth/api/stack';
import { type Release, rehearsalCell, releaseCells, servingRelease } from '@berth/stack';
import type { ReactElement } from 'react';
import type { Health } from '../model/health.ts';
import type { Known } from '../model/known.ts';
import { dayTimeText } from '../model/request-charts.ts';
import { Part } from '../shell/data-table.tsx';
import { Mark } from '../shell/mark.tsx';
import { WhenKnown } from '../shell/when-known.tsx';
import type { ReleaseHistory } from './use-stack.ts';

interface ServingProps {
  readonly history: Known<ReleaseHistory>;
  readonly copies: Known<readonly StackCopy[]>;
}

const lineHealths: Readonly<Record<ReportLine['result'], Health>> = {
  passed: 'good',
  failed: 'bad',
  warning: 'waiting',
  unchecked: 'unknown',
  note: 'ended',
};

/** The release whose containers run, with the report of its rehearsal. */
export function ServingRelease({ copies, history }: ServingProps): ReactElement {
  return (
    <Part title="The release that serves">
      <WhenKnown data={history} what="the releases">
        {({ live, releases }) => {
          const [serving, newest] = [servingRelease(releases, live), releases.at(-1)];
          if (newest === undefined) return <p>No release is recorded yet. The next deploy records one.</p>;
          const later =
            newest === serving
              ? undefined
              : `Release ${newest.number} ${newest.result === 'failed' ? 'has failed' : 'has not served yet'}.`;
          if (serving === undefined) return <p>No release that has served runs completely. {later}</p>;
          return (
            <>
              <p>
                <strong>Release {releaseCells(serving).release}</strong>
                {originText(serving)}. {later}
              </p>
              <Rehearsal release={serving} copies={copies} />
            </>
          );
        }}
      </WhenKnown>
    </Part>
  );
}

function originText(release: Release): string {
  const { commit, time, user } = release;
  if (time === undefined) return '';
  return `, deployed ${user ? `by ${user} ` : ''}on ${dayTimeText(Date.parse(time))}${commit ? ` from the commit ${releaseCells(release).commit}` : ''}`;
}

function Rehearsal({ copies, release }: Pick<ServingProps, 'copies'> & { readonly release: Release }): ReactElement {
  if (release.rehearsal === undefined) return <p className="hint">It was not rehearsed.</p>;
  return (
    <>
      <p>Rehearsal: {rehearsalCell(release)}.</p>
      <WhenKnown data={copies} what="its report">
        {(all) => {
          const report = all.find(({ metadata }) => metadata.name === release.rehearsal?.copy)?.status?.report;
          if (report === undefined) return <p className="hint">Its report is no longer kept.</p>;
          return (
            <ul className="stack-facts" aria-label="Report of the rehearsal">
              {report.map(({ result, subject, text }) => (
                <li key={`${subject} ${text}`}>
                  <Mark health={lineHealths[result]} />
                  <p>
                    <strong>{subject}</strong> {result === 'unchecked' ? `not checked: ${text}` : text}
                  </p>
                </li>
              ))}
            </ul>
          );
        }}
      </WhenKnown>
    </>
  );
}
