import type { ContainerStatus, Pod, Stored } from '@berth/api';
import { expect, test } from 'vitest';
import {
  defaultContainer,
  firstLinesOf,
  inTimeOrder,
  logSources,
  parseLogLine,
  splitAtMatches,
} from '../src/page/model/log-lines.ts';
import { pod } from './objects.ts';

function podWith(name: string, main: Partial<ContainerStatus>, init?: Partial<ContainerStatus>): Stored<Pod> {
  const base = { image: '', imageID: '', ready: false, restartCount: 0 };
  const containerStatuses = [{ ...base, name: 'main', ...main }];
  return {
    ...pod(name),
    status: { containerStatuses, initContainerStatuses: init ? [{ ...base, name: 'migrate', ...init }] : [] },
  };
}

const crashed = { state: { waiting: {} }, lastState: { terminated: { exitCode: 1 } }, restartCount: 3 };

test('lines are ordered by time, however many fractional digits the times have', () => {
  const lines = ['2026-05-02T10:00:00.5Z third', '2026-05-02T10:00:00Z first', '2026-05-02T10:00:00.45Z second'];
  expect(inTimeOrder(lines.map(parseLogLine)).map(({ text }) => text)).toEqual(['first', 'second', 'third']);
});

test('a line keeps its own timestamp and loses its escape sequences', () => {
  const line = '2026-05-02T10:00:00Z 2026-05-02T09:00:00Z \u001b[31mfailed\u001b[0m';
  expect(parseLogLine(line).text).toBe('2026-05-02T09:00:00Z failed');
});

test('a search is plain text and ignores case', () => {
  expect(splitAtMatches('GET /a.b?(x) /aXb?(x)', 'A.B?(')).toEqual(['GET /', 'a.b?(', 'x) /aXb?(x)']);
});

test('only containers that have run have a log, and only restarted ones have a previous log', () => {
  const pods = [
    podWith('new', { state: { waiting: {} } }),
    podWith('up', { state: { running: {} } }),
    podWith('down', crashed),
  ];
  expect(logSources(pods, 'main', 'current').map((source) => source.pod)).toEqual(['up', 'down']);
  expect(logSources(pods, 'main', 'previous').map((source) => source.pod)).toEqual(['down']);
});

test('the log of a failing init container is shown first', () => {
  expect(defaultContainer([podWith('a', { state: { waiting: {} } }, crashed)])).toBe('migrate');
  expect(defaultContainer([podWith('a', {}, { state: { terminated: { exitCode: 0 } } })])).toBe('main');
});

test('the search covers the last 10,000 lines of a few logs, and many logs share a limit', () => {
  expect([1, 5, 100].map(firstLinesOf)).toEqual([10_000, 10_000, 500]);
});
