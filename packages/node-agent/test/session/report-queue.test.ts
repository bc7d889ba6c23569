import { expect, test } from 'vitest';
import { ReportQueue } from '../../src/session/report-queue.ts';
import { podReport } from '../support/scripted-server.ts';

test('only the latest status of each pod is queued, and a new session gets all of them again', () => {
  const queue = new ReportQueue(() => undefined);
  queue.podStatus(podReport('a', 'Pending'));
  queue.podStatus(podReport('b', 'Pending'));
  queue.podStatus(podReport('a', 'Running'));
  const sent = () => {
    const words: string[] = [];
    for (let payload = queue.next(); payload !== undefined; payload = queue.next()) {
      words.push(payload.$case === 'podStatus' ? `${payload.value.uid} ${payload.value.status}` : payload.$case);
    }
    return words;
  };
  expect(sent()).toEqual(['a {"phase":"Running"}', 'b {"phase":"Pending"}']);
  expect(sent()).toEqual([]);
  queue.repeatPod('a');
  queue.repeatPod('unknown');
  expect(sent()).toEqual(['a {"phase":"Running"}']);
  queue.forgetPod('b');
  queue.networkApplied(3);
  expect(sent()).toEqual(['sectionApplied']);
  queue.restart();
  expect(sent()).toEqual(['sectionApplied']);
  queue.repeatPods();
  expect(sent()).toEqual(['a {"phase":"Running"}']);
  queue.retainOnly(new Set());
  queue.repeatPods();
  queue.restart();
  expect(sent()).toEqual(['sectionApplied']);
});

test('the event queue is bounded and drops the oldest first', () => {
  const queue = new ReportQueue(() => undefined);
  for (let index = 0; index < 600; index += 1) {
    queue.event({
      namespace: '',
      podName: '',
      podUid: '',
      fieldPath: '',
      type: 'Normal',
      reason: String(index),
      message: '',
    });
  }
  expect(queue.depth).toBe(500);
  expect(queue.next()).toMatchObject({ value: { reason: '100' } });
});
