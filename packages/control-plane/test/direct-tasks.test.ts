import { resticSupportId, type TaskReport } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { DirectTasks } from '../src/volume-copy/direct-tasks.ts';

const task = { id: 't', nodeName: 'a', task: { kind: 'discard', directory: 'd' } } as const;
const oldAgent = new Map<string, TaskReport>([['t', { state: 'failed', error: 'unknown kind' }]]);
const newAgent = (reports: Record<string, TaskReport> = {}) =>
  new Map<string, TaskReport>([[resticSupportId, { state: 'done' }], ...Object.entries(reports)]);

function open() {
  const time = { ms: 0 };
  const sent: AbortSignal[] = [];
  const result = Promise.withResolvers<unknown>();
  const ended = Promise.withResolvers<void>();
  const run = (_task: unknown, signal: AbortSignal) => {
    sent.push(signal);
    return result.promise;
  };
  const clock = { monotonicMs: () => time.ms, wallMs: () => time.ms };
  const direct = new DirectTasks({ run, isOnlyTransport: false }, clock, ended.resolve);
  return { direct, time, sent, result, ended: ended.promise };
}

describe('a restic task', () => {
  test('is sent once to an older agent, whose report in the section is ignored', async () => {
    const { direct, ended, result, sent } = open();
    expect(direct.follow(task, oldAgent)).toEqual({ state: 'running' });
    result.resolve(7);
    await ended;
    expect(direct.follow(task, oldAgent)).toEqual({ state: 'done', result: 7 });
    expect(sent).toHaveLength(1);
  });

  test('is sent to the agent of an older server, until it arrives in the section', () => {
    const { direct, sent, time } = open();
    expect(direct.follow(task, newAgent())).toBeUndefined();
    time.ms = 10_000;
    direct.follow(task, newAgent());
    const running = { state: 'running', text: 'copying' } as const;
    expect(direct.follow(task, newAgent({ t: running }))).toEqual(running);
    expect(sent.map(({ aborted }) => aborted)).toEqual([true]);
  });

  test('fails if its node stays unreachable', async () => {
    const { direct, ended, result, time } = open();
    direct.follow(task, undefined);
    time.ms = 10_000;
    direct.follow(task, undefined);
    result.reject(new Error('node a: its agent cannot be reached'));
    await ended;
    expect(direct.follow(task, undefined)).toEqual({ state: 'failed', error: 'its agent cannot be reached' });
  });

  test('stops when it is withdrawn', () => {
    const { direct, sent } = open();
    direct.follow(task, oldAgent);
    direct.keepOnly(new Set());
    expect(sent.map(({ aborted }) => aborted)).toEqual([true]);
  });
});
