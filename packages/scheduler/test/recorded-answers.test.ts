import { formatQuantity, type Node, type Pod, parseQuantity, resources, type Taint, validateCreate } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { recorded } from '../../../test/support/api/recorded-answers.ts';
import { createSession } from '../src/index.ts';
import { decide } from './decisions.ts';
import { node, pod } from './objects.ts';
import { verdict } from './verdict.ts';

interface Question {
  readonly pod: Pod;
  readonly node?: Node;
}

interface Answer {
  readonly requests: Readonly<Record<string, string>>;
  readonly priority: number;
  readonly selected: boolean;
  readonly taint?: Taint;
}

const cases = recorded<Question, Answer | { readonly error: true }>('placing');
const answered = cases.flatMap(({ in: input, name, out }) => ('error' in out ? [] : [{ name, ...input, ...out }]));

/** The smallest distinguishable amounts: a millicore and a byte. */
const least: Readonly<Record<string, bigint>> = { cpu: 1_000_000n, memory: 1_000_000_000n };

function aLittleLess(resource: string, amount: string): string {
  const { nanos, style } = parseQuantity(amount);
  return formatQuantity({ nanos: nanos - (least[resource] ?? expect.fail(resource)), style });
}

describe('a pod has the same effective requests as in Kubernetes', () => {
  test.each(answered.filter(({ requests }) => Object.keys(requests).length > 0))(
    '$name',
    ({ pod: input, requests }) => {
      expect(verdict([node('n1', requests)], [], input)).toBe('n1');
      for (const [resource, amount] of Object.entries(requests)) {
        const small = node('n1', { ...requests, [resource]: aLittleLess(resource, amount) });
        expect(verdict([small], [], input)).toBe(`0/1 nodes are available: 1 Insufficient ${resource}.`);
      }
    },
  );
});

describe('a pod has the same priority as in Kubernetes', () => {
  test.each(answered.filter((each) => each.node === undefined))('$name', ({ pod: input, priority }) => {
    const preempts = (other: number): boolean => {
      const session = createSession({ nodeOrder: () => 0 });
      session.upsertNode(node('n1', { pods: '1' }));
      session.upsertPod(pod('there', { node: 'n1', spec: { priority: other } }));
      session.upsertPod({ ...input, metadata: { ...input.metadata, uid: 'asked' } });
      return decide(session).nominated.has('asked');
    };
    expect([preempts(priority - 1), preempts(priority)]).toEqual([true, false]);
  });
});

describe('a node accepts the same pods as in Kubernetes', () => {
  test.each(answered.filter((each) => each.node !== undefined))('$name', ({ pod: input, selected, taint, ...each }) => {
    const reason = selected
      ? taint && `node(s) had untolerated taint {${taint.key}: ${taint.value}}`
      : "node(s) didn't match Pod's node affinity/selector";
    const expected = reason === undefined ? 'n1' : `0/1 nodes are available: 1 ${reason}.`;
    expect(verdict([{ ...node('n1'), ...each.node }], [], input)).toBe(expected);
  });
});

// Berth's scheduler never sees the pods that Kubernetes' scheduler fails on: validation rejects them.
test.each(cases.filter(({ out }) => 'error' in out))('rejected at creation: $name', ({ in: input }) => {
  const errors = validateCreate(resources.pods, input.pod).map(({ path }) => path);
  expect(errors).toContainEqual(expect.stringMatching(/^spec\.affinity\.nodeAffinity\..*\.values$/));
});
